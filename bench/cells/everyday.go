package cells

import (
	"crypto/sha512"
	"fmt"
	"math"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
)

var everydayCells = []Cell{
	everydayCell("full-set", 0.65, 0.5, fullCache(setCached, 20, 16),
		"SET of new keys in a full cache of 64 MB, in pipelines of 16"),
	everydayCell("full-get", 0.75, 0.5, fullCache(getCached, 20, 16), "GET in that cache"),
	everydayCell("wide-set", 0.8, 0.6, fullCache(setCached, 1, 200),
		"that SET from one client, with the partitions and locks of 64 cores", "io-threads 64"),
	everydayCell("wide-get", 0.8, 0.6, fullCache(getCached, 1, 200), "the same for GET", "io-threads 64"),
	everydayCell("sidekiq", 0.97, 0.85, sidekiq.prepare, "the commands of one job at a time, with 25 idle workers"),
	everydayCell("celery", 0.97, 0.85, celery.prepare, "the same for Celery, whose caller waits for the result"),
	everydayCell("stream", 0.97, 0.85, consumerGroup.prepare, "XADD, a blocked XREADGROUP and XACK, one at a time"),
	everydayCell("connect", 0.97, 0.85, connecting, "connect, GET and close, 20 clients at a time"),
	everydayCell("info", 1, 0.5, crowdedInfo, "INFO while 9,000 clients are connected"),
	{"scripts-parallel", "everyday", "µs/op", low, Times(0.7), Times(0.45), inRounds(heavyScripts, wallNanos),
		"wall time per call of a script of about 100 µs on its own key, from 8 clients"},
	{"beside-closed", "everyday", "× alone", high, Flat(0.5), Flat(0.8), besideScript(),
		"GETs per second beside long scripts on another key, which they declare ÷ alone"},
}

// workload prepares a server, and returns one round of work. A round returns its number of operations.
type workload func(s *server, o rig.Options) (round func() int64)

func everydayCell(name string, bar, goal float64, w workload, about string, ourSettings ...string) Cell {
	run := inRounds(w, rig.CPUNanos, ourSettings...)
	return Cell{name, "everyday", CPUPerOpUnit, low, Times(bar), Times(goal), run, about}
}

// inRounds measures by how many microseconds a clock advances per operation. At low load that depends on how threads
// happen to sleep and wake, so the median counts instead of the best round.
func inRounds(w workload, nanos func(*server) int64, ourSettings ...string) rig.Runner {
	return rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
		servers := [2]*server{peer: r.Start(r.Kind(peer)), ours: r.Start(r.Kind(ours), ourSettings...)}
		var rounds [2]func() int64
		rig.ForBoth(func(who int) { rounds[who] = w(servers[who], r.Options) })
		return rig.Sample(r.Rounds, func(who int) float64 {
			before := nanos(servers[who])
			ops := rounds[who]()
			return float64(nanos(servers[who])-before) / float64(ops) / 1000
		}).Medians()
	})
}

func wallNanos(*server) int64 { return time.Now().UnixNano() }

// repeat returns a round that calls op n times.
func repeat(n int64, op func()) func() int64 {
	return func() int64 {
		for range n {
			op()
		}
		return n
	}
}

const (
	getCached  = "GET k:############"
	cachedKeys = 1e8 // so many that nearly each SET adds a key
)

// setCached has a value of 100 hexadecimal digits.
var setCached = "SET k:############ " + fmt.Sprintf("%.50x", sha512.Sum512(nil)) + " EX 9999"

func fillSmallCache(s *server, o rig.Options) {
	s.Run("CONFIG SET maxmemory 64mb maxmemory-policy allkeys-lru")
	keys := int64(1_000_000)
	if !o.Meaningful() {
		keys = o.Scaled(keys)
	}
	fillWith(s, setCached, keys)
	if o.Meaningful() && s.Number("evicted_keys") == 0 {
		rig.Failf("the cache is not full")
	}
}

func fullCache(command string, conns, pipeline int) workload {
	return func(s *server, o rig.Options) func() int64 {
		fillSmallCache(s, o)
		load := loadSpec{command: command, pipeline: pipeline, ops: 150_000}.loop(o)
		load.Conns, load.Numbers = conns, traffic.Fresh(cachedKeys)
		return func() int64 { return load.SendTo(s) }
	}
}

func connecting(s *server, o rig.Options) func() int64 {
	var clients [20]*testkit.Client
	batches := repeat(o.Scaled(100), func() {
		for i := range clients {
			clients[i] = s.Dial()
			clients[i].Send("GET", "k")
		}
		for _, c := range clients {
			rig.Checked(c.Receive())
			c.Close()
		}
	})
	return func() int64 { return batches() * int64(len(clients)) }
}

func crowdedInfo(s *server, o rig.Options) func() int64 {
	for range min(o.Scaled(9000), 9000) {
		s.Dial().MustDo("PING")
	}
	return repeat(o.Scaled(200), func() { s.Do("INFO") })
}

func heavyScripts(s *server, o rig.Options) func() int64 {
	loadScripts(s, o)
	load := loadSpec{command: evalSHA("sum", "1 k:############"), keys: smallKeys, pipeline: 8, ops: 8000}.loop(o)
	load.Conns = 8
	load.SendTo(s) // twice, so that the server has time to choose its threads
	load.SendTo(s)
	return func() int64 { return load.SendTo(s) }
}

// rateFor runs a load for some time, and returns its operations per second.
func rateFor(d time.Duration, s *server, load traffic.ClosedLoop) float64 {
	end := time.Now().Add(d)
	load.Total = math.MaxInt64
	load.Done = func() bool { return time.Now().After(end) }
	return load.Rate(s)
}

// besideScript runs scripts of about 100 ms back to back, which begin with a write to their declared key.
// Each reader keeps to one key, so that a key in the scripts' shard holds up only that reader.
func besideScript() rig.Runner {
	script := "redis.call('INCR', KEYS[1]) local n = 0 for i = 1, tonumber(ARGV[1]) do n = n + i % 7 end return n"
	gets := traffic.ClosedLoop{Args: strings.Fields(getCached), Conns: 8, Pipeline: 1, Numbers: traffic.OwnNumber}
	return rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
		span, steps := r.Shortened(time.Second), fmt.Sprint(r.Scaled(10_000_000))
		return rig.Sample(r.Rounds, func(who int) float64 {
			s := r.Start(r.Kind(who))
			defer rig.Stop(s)
			alone, beside := rateFor(span, s, gets), 0.0
			// The second script is always waiting when the first one ends.
			c, eval := s.Dial(), []string{"EVAL", script, "1", "busy", steps}
			c.Send(eval...)
			readers := rig.InBackground(func() { beside = rateFor(span, s, gets) })
			for !readers.Ended() {
				c.MustDo(eval...)
			}
			readers.Wait()
			return beside / alone
		}).Medians()
	})
}
