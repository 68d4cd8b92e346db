package cells

import (
	"math"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

// quorumCells measure a group of three members, which share all cores with the generator. The column of the peer has
// the baseline that the cell names, which may be Sigrun too.
var quorumCells = []Cell{
	quorumCell("quorum-set-p16", 0.6, 0.45, setCPU(16, durablePeer),
		"CPU of all servers per SET in pipelines of 16 ÷ the peer with appendfsync always, 2 replicas and WAITAOF"),
	quorumCell("quorum-vs-always", 1.3, 1, setCPU(16, replicated("always")),
		"the same ÷ Sigrun with appendfsync always and 2 replicas"),
	quorumCell("quorum-vs-everysec", 1.4, 1, setCPU(256, replicated("everysec")),
		"the same in pipelines of 256 ÷ Sigrun with appendfsync everysec and 2 replicas"),
	{"quorum-writes", "quorum", "op/s", high, Times(3), Times(5), quorumWrites,
		"SET/s of 50 single clients ÷ the peer with appendfsync always, 2 replicas and WAITAOF"},
	{"quorum-lone", "quorum", "µs", low, Times(1.5), Times(1), loneWrite,
		"median SET of a lone client ÷ Sigrun with appendfsync always and 2 replicas"},
	quorumCell("quorum-get-p1", 1.05, 1, leaderGetCPU(1), "leader's CPU per single GET ÷ a single Sigrun's"),
	quorumCell("quorum-get-p16", 1.05, 1, leaderGetCPU(16), "the same in pipelines of 16"),
	quorumCell("quorum-pipe", 1.5, 1, pipeCPU, "a follower's CPU per single GET through its pipes ÷ the leader's"),
	{"quorum-clean-read", "quorum", "µs", low, Flat(1000), Flat(300), cleanRead,
		"median GET of unchanged keys beside 10 writers, with syncs of 5 ms; the note has that of changing keys"},
	{"quorum-kill", "quorum", "ms", low, Flat(1000), Flat(500), writeGap((*harness.Member).Kill),
		"median time to the next write after kill -9 of the leader"},
	{"quorum-stop", "quorum", "ms", low, Flat(2500), Flat(1500), writeGap(freeze),
		"the same after SIGSTOP"},
	{"quorum-handover", "quorum", "ms", low, Flat(250), Flat(50), writeGap(orderHandover), "the same after FAILOVER"},
	{"quorum-idle", "quorum", "ms CPU/s", low, Flat(5), Flat(2), rig.OnAllCores(idleMember),
		"CPU of the busiest idle member"},
}

func quorumCell(name string, bar, goal float64, measure rig.Runner, about string) Cell {
	return Cell{name, "quorum", CPUPerOpUnit, low, Times(bar), Times(goal), rig.OnAllCores(measure), about}
}

// quorumKeys are few, so that the cells measure the way to the disks and not the cache misses.
const quorumKeys = 100_000

// deployment is some servers, of which the first takes the commands.
type deployment struct {
	addr    string
	servers []*server
	suffix  []string // a command that follows each pipeline of writes
	settle  func()   // returns when all servers have done their part
}

func (d deployment) cpuNanos() (sum int64) {
	for _, s := range d.servers {
		sum += rig.CPUNanos(s)
	}
	return sum
}

// cpuPerOp runs a load, and returns the microseconds that all servers together have spent per command.
func (d deployment) cpuPerOp(load traffic.ClosedLoop) float64 {
	var before int64
	ops, _, err := load.Run(d.addr, func() { before = d.cpuNanos() })
	harness.Must(err)
	d.settle()
	return float64(d.cpuNanos()-before) / float64(ops) / 1000
}

// sets returns a load that ends after some time, however slow the deployment is.
func (d deployment) sets(r *rig.Rig, conns, pipeline int) traffic.ClosedLoop {
	load := loadSpec{command: setKey, keys: quorumKeys, pipeline: pipeline}.loop(r.Options)
	end := time.Now().Add(r.Shortened(3 * time.Second))
	load.Conns, load.Total, load.Suffix = conns, math.MaxInt64, d.suffix
	load.Done = func() bool { return time.Now().After(end) }
	return load
}

func startGroup(r *rig.Rig, k harness.Kind) *harness.Group {
	k = rig.Pinned(k.With("quorum-secret "+harness.GroupSecret), r.Cores.All)
	return harness.StartGroup(r.NewScope(), k, k, k)
}

func grouped(r *rig.Rig) deployment { return deploymentOf(startGroup(r, r.Kinds[ours])) }

func deploymentOf(g *harness.Group) deployment {
	leader := g.Leader()
	d := deployment{addr: leader.Public.Addr, servers: []*server{leader.Node}}
	for _, m := range g.Followers() {
		d.servers = append(d.servers, m.Node)
	}
	d.settle = func() {
		for _, follower := range d.servers[1:] {
			follower.AwaitOffsetOf(leader.Node)
		}
	}
	return d
}

func fleetOf(r *rig.Rig, who int, fsync string) deployment {
	k := r.KindOnAll(who).With(rig.ReplicationSettings...).With("appendonly yes", "appendfsync "+fsync)
	f := harness.StartFleet(r.NewScope(), k, k, k)
	servers := append([]*server{f.Primary}, f.Replicas...)
	for _, s := range servers {
		s.AwaitSaves()
	}
	return deployment{addr: f.Primary.Addr, servers: servers, settle: func() { rig.CatchUp(f) }}
}

// durablePeer makes the promise that is nearest to a group's: two of three disks have each answered write.
func durablePeer(r *rig.Rig) deployment {
	d := fleetOf(r, peer, "always")
	d.suffix = []string{"WAITAOF", "1", "1", "0"}
	return d
}

func replicated(fsync string) func(r *rig.Rig) deployment {
	return func(r *rig.Rig) deployment { return fleetOf(r, ours, fsync) }
}

// against lets a baseline and a group take turns.
func against(r *rig.Rig, baseline func(*rig.Rig) deployment, measure func(d deployment) float64) rig.Samples {
	both := [2]deployment{peer: baseline(r), ours: grouped(r)}
	return rig.Sample(r.Rounds, func(who int) float64 { return measure(both[who]) })
}

func setCPU(pipeline int, baseline func(*rig.Rig) deployment) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		return against(r, baseline, func(d deployment) float64 {
			return d.cpuPerOp(d.sets(r, speedConns, pipeline))
		}).Medians()
	}
}

var quorumWrites = rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
	return against(r, durablePeer, func(d deployment) float64 {
		ops, took, err := d.sets(r, speedConns, 1).Run(d.addr, func() {})
		harness.Must(err)
		return float64(ops) / took.Seconds()
	}).Medians()
})

var loneWrite = rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
	return against(r, replicated("always"), func(d deployment) float64 {
		return medianMicros(r.Scaled(2000), func() { d.servers[0].Do("SET", "key", value64) })
	}).Medians()
})

func medianMicros(count int64, call func()) float64 {
	micros := make([]float64, count)
	for i := range micros {
		begin := time.Now()
		call()
		micros[i] = time.Since(begin).Seconds() * 1e6
	}
	return rig.Median(micros)
}

// getCPU sends GETs to addr, and returns the microseconds that each of the servers has spent per command.
func getCPU(r *rig.Rig, addr string, pipeline int, servers ...*server) []float64 {
	load := loadSpec{command: "GET key:############", keys: quorumKeys, pipeline: pipeline}.loop(r.Options)
	load.Total = r.Scaled(200_000 * int64(min(pipeline, 10)))
	spent := make([]float64, len(servers))
	ops, _, err := load.Run(addr, func() {
		for i, s := range servers {
			spent[i] = -float64(rig.CPUNanos(s))
		}
	})
	harness.Must(err)
	for i, s := range servers {
		spent[i] = (spent[i] + float64(rig.CPUNanos(s))) / float64(ops) / 1000
	}
	return spent
}

func leaderGetCPU(pipeline int) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		single := func(r *rig.Rig) deployment {
			s := r.Start(r.KindOnAll(ours))
			return deployment{addr: s.Addr, servers: []*server{s}}
		}
		filled := map[string]bool{}
		return against(r, single, func(d deployment) float64 {
			if !filled[d.addr] {
				fillWith(d.servers[0], setKey, quorumKeys)
				filled[d.addr] = true
			}
			return getCPU(r, d.addr, pipeline, d.servers[0])[0]
		}).Least()
	}
}

func pipeCPU(r *rig.Rig) rig.Outcome {
	g := startGroup(r, r.Kinds[ours])
	leader, follower := g.Leader(), g.Followers()[0]
	fillWith(leader.Node, setKey, quorumKeys)
	var s rig.Samples
	for range r.Rounds {
		spent := getCPU(r, follower.Public.Addr, 1, leader.Node, follower.Node)
		s[peer], s[ours] = append(s[peer], spent[0]), append(s[ours], spent[1])
	}
	return s.Medians()
}

func withSlowSyncs(k harness.Kind) harness.Kind {
	strace, err := exec.LookPath("strace")
	if err != nil {
		rig.NotRun("it needs strace")
	}
	return k.WithSlowSyncs(strace)
}

var cleanRead = rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
	const writers = 10
	leader := startGroup(r, withSlowSyncs(r.Kinds[ours])).Leader()
	leader.Do("SET", "unchanged", value64)
	var stop atomic.Bool
	load := loadSpec{command: setKey, keys: 1, pipeline: 1}.loop(r.Options)
	load.Conns, load.Total, load.Done = writers, math.MaxInt64, stop.Load
	writing := rig.InBackground(func() { load.SendTo(leader.Public) })
	leader.AwaitReply("EXISTS key:000000000000", ":1")
	read := func(key string, count int64) float64 {
		return medianMicros(r.Scaled(count), func() { leader.Do("GET", key) })
	}
	out := rig.Outcome{Peer: rig.None, Ours: read("unchanged", 20_000)}
	out.Note = "a changing key: " + rig.Number(read("key:000000000000", 200)) + " µs"
	stop.Store(true)
	writing.Wait()
	return out
})

func freeze(leader *harness.Member) { leader.Process.Pause() }

// orderHandover does not wait for the reply, because the time counts from the order.
func orderHandover(leader *harness.Member) { leader.Dial().Send("FAILOVER") }

// writeGap measures from a strike against the leader to the first write that another one answers. The client uses a
// follower's address, and connects again whenever that closes.
func writeGap(strike func(leader *harness.Member)) rig.Runner {
	return rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
		var millis []float64
		for range r.Rounds {
			g := startGroup(r, r.Kinds[ours])
			leader, through := g.Leader(), g.Followers()[0].Public
			term := leader.Field("quorum_term")
			c := through.Dial()
			c.MustDo("SET", "key", "before")
			begin := time.Now()
			strike(leader)
			rig.PollUntil(0, time.Minute, "a write under a new leader", func() bool {
				set, err := c.TryDo("SET", "key", "after")
				if err != nil {
					c = through.Dial()
					return false
				}
				info, err := c.TryDo("INFO", "quorum")
				return err == nil && set.IsOK() && !strings.Contains(info.Text, "quorum_term:"+term+"\r\n")
			})
			millis = append(millis, time.Since(begin).Seconds()*1000)
			rig.Stop(leader.Node)
		}
		note := "rounds " + rig.Number(slices.Min(millis)) + "–" + rig.Number(slices.Max(millis))
		return rig.Outcome{Peer: rig.None, Ours: rig.Median(millis), Note: note}
	})
}

func idleMember(r *rig.Rig) rig.Outcome {
	d := grouped(r)
	d.servers[0].Do("SET", "key", "value")
	time.Sleep(r.Settling(5 * time.Second)) // until the loops rest
	out := rig.Outcome{Peer: rig.None, Note: "leader and followers:"}
	for _, millis := range idleMillis(r, d.servers...) {
		out.Ours = max(out.Ours, millis)
		out.Note += " " + rig.Number(millis)
	}
	return out
}

// idleMillis waits for a while, and returns how many milliseconds of CPU each server has used per second.
func idleMillis(r *rig.Rig, servers ...*server) (millis []float64) {
	var before []int64
	for _, s := range servers {
		before = append(before, rig.CPUNanos(s))
	}
	span := r.Settling(10 * time.Second)
	time.Sleep(span)
	for i, s := range servers {
		millis = append(millis, float64(rig.CPUNanos(s)-before[i])/1e6/span.Seconds())
	}
	return millis
}
