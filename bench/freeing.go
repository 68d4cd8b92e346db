package main

import (
	"fmt"
	"strings"
	"time"

	"sigrun/bench/openloop"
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
func freeing(line string) runner {
	return func(r *rig) outcome {
		var p99, took [2]float64
		var stopped [2]openloop.Stops
		out := r.each(1, nil, func(who int, s *server) float64 {
			fillWith(s, "HSET hash field:############ value:%%%%%%%%%%", r.scaled(freeFields))
			fillKeys(s, "key:############", value64, freeOthers)
			gets := timed("GET key:############", newUniform(seed, freeOthers))
			load := r.cores.openLoop(s, freeRate, gets)
			defer load.Close()

			removal := inBackground(func() { took[who] = free(s, line, r.settling(freeQuiet)).Seconds() })
			// The machine may have left no core to time a request meanwhile.
			harness.Must(load.Run(0, func() bool { return removal.ended() && load.Timed() > 0 }))
			removal.wait()
			p99[who], stopped[who] = millis(gets.Times.ValueAtQuantile(99)), load.Stops()
			return millis(gets.Times.Max())
		})
		out.note = fmt.Sprintf("p99 %s, %s ms; fully freed after %.1f, %.1f s; %s",
			number(p99[peer]), number(p99[ours]), took[peer], took[ours], stopsNote(stopped))
		out.add("p99_ms", p99)
		out.add("seconds_to_free", took)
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
	pollUntil(lookEvery, freeMax, "all memory back after "+line, func() bool {
		// TYPE or EXISTS would find that the hash has expired, before the server does.
		return s.Do("DBSIZE").Int() == keysLeft && s.Info("memory")["lazyfree_pending_objects"] == "0"
	})
	return time.Since(begin)
}
