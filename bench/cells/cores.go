package cells

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
)

// scalingLoad is a load whose throughput is measured on more and more cores.
type scalingLoad struct {
	name, about string
	load        loadSpec
	settings    []string
}

const getKey = "GET key:############"

var scalingLoads = []scalingLoad{
	{"get-p1", "GET, one at a time", loads["get-p1"], nil},
	{"mixed", "GET and SET, pipelines of 16", mix(setKey, 1, getKey, 16, manyKeys, "strings"), nil},
	{"aof", "SET with an AOF, pipelines of 16", loads["set-p16"], []string{"appendonly yes"}},
	{"full", "a full cache with a fifth writes, pipelines of 20",
		mix(setCached, 4, getCached, 20, cachedKeys, "full"), nil},
	{"scan", "GET with 1 % SCAN, pipelines of 100", mix("SCAN 0", 99, getKey, 100, manyKeys, "strings"), nil},
	{"limiter", "a rate limiter in Lua, pipelines of 16", loads["eval-limit-p16"], nil},
	{"mget", "MGET of 10 keys, pipelines of 16", loads["mget10-p16"], nil},
}

// mix is a load in which each rare command is followed by n common ones.
func mix(rare string, n int, common string, pipeline int, keys int64, needs string) loadSpec {
	command := rare + strings.Repeat(" "+traffic.AndThen+" "+common, n)
	return loadSpec{command: command, keys: keys, pipeline: pipeline, needs: needs}
}

const (
	connsPerCore  = 16
	scalingWarmUp = 10 * time.Second // Sigrun takes up to this long to put 64 loops in use
)

func coreCells() (cells []Cell) {
	for _, l := range scalingLoads {
		cells = append(cells, Cell{"cores-" + l.name, "cores", "op/s", high, NoLimit, NoLimit, l.run, l.about})
	}
	return slices.Concat(cells, clientCells("set", setKey), clientCells("get", getKey), stageCells,
		ofModule("search", []Cell{indexedReplicaCell}))
}

// warmUp is how long a server on those cores gets to put its loops in use.
func warmUp(r *rig.Rig, cores []int) time.Duration {
	return r.Shortened(min(time.Duration(len(cores))*time.Second, scalingWarmUp))
}

// startOn starts a contender that makes use of those cores.
func startOn(r *rig.Rig, who int, cores []int, settings ...string) *server {
	kind := rig.Pinned(r.Kinds[who], cores)
	if who == peer {
		kind = kind.With(fmt.Sprint("io-threads ", len(cores)))
	}
	return r.Start(kind, settings...)
}

// run doubles the server's cores up to those of -server-cores. If that is only one, the server gets up to half of the
// machine, but at least two cores, and the generator the other half. The cell's figures are those on the most cores.
func (l scalingLoad) run(r *rig.Rig) (out rig.Outcome) {
	halves, restore := r.Cores.Halves(2)
	defer restore()
	cores := halves.Server
	for n := 0; n < len(cores); {
		n = min(max(2*n, 1), len(cores))
		got := rig.Sample(1, func(who int) float64 { return l.rate(r, who, cores[:n]) }).Most()
		out.Peer, out.Ours = got.Peer, got.Ours
		out.Curve = append(out.Curve, rig.Point{Cores: n, Peer: got.Peer, Ours: got.Ours})
	}
	return out
}

// rate returns the operations per second of a fresh server on some cores, in its best round.
func (l scalingLoad) rate(r *rig.Rig, who int, cores []int) (best float64) {
	s := startOn(r, who, cores, l.settings...)
	defer rig.Stop(s)
	l.load.prepare(s, r.Options)
	load := l.load.loop(r.Options)
	load.Conns = max(speedConns, connsPerCore*len(cores))
	load.Numbers = traffic.Fresh(cmp.Or(l.load.keys, r.Keys))
	rateFor(warmUp(r, cores), s, load)
	for range r.Rounds {
		best = max(best, rateFor(r.Shortened(time.Second), s, load))
	}
	return best
}
