package cells

import (
	"fmt"
	"math"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/openloop"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/test/harness"
)

const (
	coldClients = 16
	leastCold   = 0.95 // the share of cold reads that must reach the disk
	getTierKey  = "GET key:############"
)

// hotKeys is how many of the first keys are in use. Their values take an eighth of maxmemory.
func hotKeys(o rig.Options) int64 { return tierKeys(o) / 64 }

// coldReads is the size of a round. It touches so little of a file that the page cache stays cold.
func coldReads(o rig.Options) int64 { return tierKeys(o) / 128 }

// coldKeys draws from the older half of the keys, without the hot ones. None comes twice before all have come.
type coldKeys struct {
	scattered
	first, stride uint64
}

// newColdKeys takes one key in stride.
func newColdKeys(o rig.Options, stride uint64) *coldKeys {
	return &coldKeys{scattered{n: uint64(tierKeys(o)/2-hotKeys(o)) / stride}, uint64(hotKeys(o)), stride}
}

func (c *coldKeys) Next() uint64 { return c.first + c.stride*c.scattered.Next() }

// diskStore is a filled server of any kind that has most of its values on disk.
type diskStore struct {
	addr, dir string
	pid       int
	protocol  traffic.Protocol
	keys      *coldKeys
	fetches   func() float64 // how often it has turned to its files for a value

	seen string // how cold the latest reads were
}

func storeOf(s *server, o rig.Options) *diskStore {
	return &diskStore{
		addr: s.Addr, dir: filepath.Dir(tierFile(s)), pid: s.Process.Pid, protocol: traffic.RESP,
		keys: newColdKeys(o, 1), fetches: func() float64 { return tierNumber(s, "reads") },
	}
}

// reading returns one round of reads.
func (d *diskStore) reading(o rig.Options, conns, pipeline int) traffic.Checked {
	return traffic.Checked{Protocol: d.protocol, Conns: conns, Pipeline: pipeline, Total: coldReads(o), Keys: d.keys}
}

// cpuPerRead runs a load, and returns the CPU microseconds per read.
func (d *diskStore) cpuPerRead(load traffic.Checked) float64 {
	var before, after int64
	note := func(nanos *int64) func() { return func() { *nanos = rig.Checked(host.CPUNanos(d.pid)) } }
	rig.Checked(load.Run(d.addr, note(&before), note(&after)))
	return float64(after-before) / float64(load.Total) / 1000
}

// readCold is cpuPerRead with an empty page cache. It fails unless both the server and the kernel say that the values
// came from the disk.
func (d *diskStore) readCold(o rig.Options, load traffic.Checked) float64 {
	harness.Must(host.DropFromCache(d.dir))
	fetchesBefore, bytesBefore := d.fetches(), rig.Checked(host.DiskReadBytes(d.pid))
	micros := d.cpuPerRead(load)
	cold := (d.fetches() - fetchesBefore) / float64(load.Total)
	bytes := (rig.Checked(host.DiskReadBytes(d.pid)) - bytesBefore) / float64(load.Total)
	d.seen = fmt.Sprintf("%.0f %% cold and %.1f KB from the disk per GET", 100*cold, bytes/1024)
	if o.Meaningful() && min(cold, bytes/traffic.ValueSize) < leastCold {
		rig.Failf("the reads were too warm: %s", d.seen)
	}
	return micros
}

// compareCold lets a peer and Sigrun take turns.
func compareCold(r *rig.Rig, stores [2]*diskStore, pipeline int) rig.Outcome {
	out := rig.Sample(r.Rounds, func(who int) float64 {
		return stores[who].readCold(r.Options, stores[who].reading(r.Options, coldClients, pipeline))
	}).Least()
	out.Note = stores[peer].seen + "; " + stores[ours].seen
	return out
}

func coldBesideMemcached(r *rig.Rig) outcomes {
	stores := [2]*diskStore{peer: startMemcached(r), ours: storeOf(startFilled(r), r.Options)}
	return outcomes{"p1": compareCold(r, stores, 1), "p16": compareCold(r, stores, 16)}
}

func coldBesideKvrocks(r *rig.Rig) rig.Outcome {
	return compareCold(r, [2]*diskStore{peer: startKvrocks(r), ours: storeOf(startFilled(r), r.Options)}, 1)
}

// heat brings the values of the hot keys into memory, by writing them again.
func heat(s *server, o rig.Options) {
	sendChecked(s.Addr, writing(traffic.RESP, &traffic.Counting{}, hotKeys(o)))
	hot := traffic.Filling(strings.Fields(getTierKey), 16, 3*hotKeys(o), &scattered{n: uint64(hotKeys(o))})
	hot.SendTo(s)
	awaitRest(s.Process.Pid, o)
}

// whileHot fails if the tier moves a value for more than 1 % of the requests that measure sends. It moves a few to
// make room for the clients' buffers.
func whileHot(s *server, o rig.Options, requests int64, measure func() float64) float64 {
	moves := func() float64 { return tierNumber(s, "reads") + tierNumber(s, "offloaded_values") }
	before := moves()
	figure := measure()
	if moved := moves() - before; o.Meaningful() && moved > float64(requests)/100 {
		rig.Failf("the tier has read or written %.0f values under a load on hot keys", moved)
	}
	return figure
}

// measureHot compares with a server that has the same keys, and all values in memory.
func measureHot(r *rig.Rig) outcomes {
	servers := [2]*server{peer: r.Start(r.Kind(ours)), ours: startFilled(r)}
	fillTier(servers[peer], r.Options)
	rig.ForBoth(func(who int) { heat(servers[who], r.Options) })
	compare := func(args ...string) rig.Outcome {
		load := traffic.ClosedLoop{
			Args: args, Conns: speedConns, Pipeline: 16, Total: r.Scaled(1_000_000),
			Numbers: traffic.Random(hotKeys(r.Options)), NoNils: true,
		}
		return rig.Sample(r.Rounds, func(who int) float64 {
			measure := func() float64 {
				micros, _ := cpuPerOp(servers[who], load)
				return micros
			}
			if who == peer {
				return measure()
			}
			return whileHot(servers[who], r.Options, load.Total, measure)
		}).Least()
	}
	value := noise(rng.New(traffic.Seed), traffic.ValueSize)
	return outcomes{"get": compare("GET", "key:############"), "set": compare("SET", "key:############", value)}
}

// coldTrial compares the hot and the cold keys of one server.
type coldTrial struct {
	r     *rig.Rig
	s     *server
	store *diskStore
}

func measureCold(r *rig.Rig) outcomes {
	s := startFilled(r)
	heat(s, r.Options)
	t := coldTrial{r, s, storeOf(s, r.Options)}
	return outcomes{"cpu": t.cpu(), "lone": t.lone(), "p99": t.besideSlowReads()}
}

// read runs a round on the hot keys for the peer, and on the cold ones for ours. It returns the CPU time per read.
func (t coldTrial) read(who int, load traffic.Checked) float64 {
	if who == ours {
		return t.store.readCold(t.r.Options, load)
	}
	load.Keys = traffic.NewUniform(traffic.Seed, hotKeys(t.r.Options))
	return whileHot(t.s, t.r.Options, load.Total, func() float64 { return t.store.cpuPerRead(load) })
}

func (t coldTrial) cpu() rig.Outcome {
	load := t.store.reading(t.r.Options, coldClients, 1)
	out := rig.Sample(t.r.Rounds, func(who int) float64 { return t.read(who, load) }).Least()
	out.Note = t.store.seen
	return out
}

func (t coldTrial) lone() rig.Outcome {
	var bare []float64
	load := t.store.reading(t.r.Options, 1, 1)
	load.Total /= 4
	places := traffic.NewUniform(traffic.Seed, int64(tierNumber(t.s, "live_bytes")))
	out := rig.Sample(t.r.Rounds, func(who int) float64 {
		var micros []float64
		load.Took = func(d time.Duration) { micros = append(micros, d.Seconds()*1e6) }
		t.read(who, load)
		if who == ours {
			return rig.Median(micros)
		}
		offsets := make([]int64, load.Total)
		for i := range offsets {
			offsets[i] = int64(places.Next())
		}
		direct := rig.Median(rig.Checked(host.TimeDirectReads(tierFile(t.s), offsets)))
		bare = append(bare, direct)
		return rig.Median(micros) + direct
	}).Medians()
	out.Note += "; a direct read takes " + rig.Number(rig.Median(bare)) + " µs"
	return out
}

func (t coldTrial) besideSlowReads() rig.Outcome {
	const rate = 10_000 // GET/s
	length := t.r.Shortened(2 * time.Second)
	t.s.Run("DEBUG TIER DELAY 5")
	// The open loop never gives up its thread, so the cold readers need another.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1))

	var stopped [2]openloop.Stops
	var coldSeconds float64
	before := t.store.fetches()
	out := rig.Sample(t.r.Rounds, func(who int) float64 {
		gets := traffic.Timed(getTierKey, traffic.NewUniform(traffic.Seed, hotKeys(t.r.Options)))
		load := t.r.Cores.OpenLoop(t.s, rate, gets)
		defer load.Close()
		if who == ours {
			stop := t.startColdReaders()
			defer func() { coldSeconds += stop().Seconds() }()
		}
		harness.Must(load.Run(int64(rate*length.Seconds())+1, func() bool { return false }))
		stopped[who] = stopped[who].And(load.Stops())
		return rig.Millis(gets.Times.ValueAtQuantile(99))
	}).Medians()
	coldRate := (t.store.fetches() - before) / coldSeconds
	out.Note += fmt.Sprintf("; %.0f cold reads/s; %s", coldRate, rig.StopsNote(stopped))
	return out
}

// startColdReaders returns a function that stops them, and tells for how long they have run.
func (t coldTrial) startColdReaders() (stop func() time.Duration) {
	var over atomic.Bool
	began := time.Now()
	load := t.store.reading(t.r.Options, coldClients, 1)
	load.Total, load.Done = math.MaxInt64, over.Load
	readers := rig.InBackground(func() { sendChecked(t.s.Addr, load) })
	return func() time.Duration {
		over.Store(true)
		readers.Wait()
		return time.Since(began)
	}
}

// Next takes the first request off the trace.
func (trace *keyTrace) Next() uint64 {
	key := (*trace)[0]
	*trace = (*trace)[1:]
	return uint64(key)
}

// hitsInMemory replays a trace. Its first two thirds only warm up the server and the model.
func hitsInMemory(r *rig.Rig) rig.Outcome {
	s, keys := startFilled(r), tierKeys(r.Options)
	ranks := newZipf(rng.New(traffic.Seed), float64(keys), evictSkew)
	warmUp, counted := keys, keys/2
	trace := make(keyTrace, warmUp+counted)
	for i := range trace {
		trace[i] = int(ranks.next() * 2654435761 % keys) // a prime, so that popularity has nothing to do with age
	}

	rest, room := trace, 0
	replay := func(total int64) (reads float64) {
		sendChecked(s.Addr, traffic.Checked{Protocol: traffic.RESP, Conns: 1, Pipeline: 32, Total: total, Keys: &rest})
		room = max(room, int(keys)-int(tierNumber(s, "values")))
		return tierNumber(s, "reads")
	}
	before := replay(warmUp)
	misses := replay(counted) - before
	modelMisses := float64(trace.lruMisses(room) - trace[:warmUp].lruMisses(room))
	return rig.Outcome{
		Peer: 1 - modelMisses/float64(counted), Ours: 1 - misses/float64(counted),
		Note: fmt.Sprintf("%d of %d values in memory", room, keys),
	}
}
