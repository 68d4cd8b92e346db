package cells

import (
	"fmt"
	"strings"
	"time"

	"sigrun/bench/openloop"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

const (
	freeFields = 10_000_000
	freeOthers = 1000 // keys that other clients read
	freeRate   = 1000 // GET/s of those clients
	freeQuiet  = 300 * time.Millisecond
	freeMax    = 3 * time.Minute
)

// freeing is the longest reply of other clients while a command line removes a hash of 10 M fields.
func freeing(line string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		var p99, took [2]float64
		var stopped [2]openloop.Stops
		out := r.Each(1, nil, func(who int, s *server) float64 {
			fillWith(s, "HSET hash field:############ value:%%%%%%%%%%", r.Scaled(freeFields))
			fillKeys(s, "key:############", value64, freeOthers)
			gets := traffic.Timed("GET key:############", traffic.NewUniform(traffic.Seed, freeOthers))
			load := r.Cores.OpenLoop(s, freeRate, gets)
			defer load.Close()

			removal := rig.InBackground(func() { took[who] = free(s, line, r.Settling(freeQuiet)).Seconds() })
			// The machine may have left no core to time a request meanwhile.
			harness.Must(load.Run(0, func() bool { return removal.Ended() && load.Timed() > 0 }))
			removal.Wait()
			p99[who], stopped[who] = rig.Millis(gets.Times.ValueAtQuantile(99)), load.Stops()
			return rig.Millis(gets.Times.Max())
		})
		out.Note = fmt.Sprintf("p99 %s, %s ms; fully freed after %.1f, %.1f s; %s",
			rig.Number(p99[peer]), rig.Number(p99[ours]), took[peer], took[ours], rig.StopsNote(stopped))
		out.Add("p99_ms", p99)
		out.Add("seconds_to_free", took)
		return out
	}
}

// free removes the hash between two quiet spells, and returns how long the server took to give back all of it.
func free(s *server, line string, quiet time.Duration) time.Duration {
	keysLeft := int64(freeOthers)
	if strings.HasPrefix(line, "SET") {
		keysLeft++
	}
	time.Sleep(quiet)
	defer time.Sleep(quiet)

	begin := time.Now()
	s.Run("%s", line)
	rig.PollUntil(lookEvery, freeMax, "all memory back after "+line, func() bool {
		// TYPE or EXISTS would find that the hash has expired, before the server does.
		return s.Do("DBSIZE").Int() == keysLeft && s.Info("memory")["lazyfree_pending_objects"] == "0"
	})
	return time.Since(begin)
}
