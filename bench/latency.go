package main

import (
	"fmt"

	"sigrun/bench/openloop"
	"sigrun/test/harness"
)

const (
	growKeys = 10_000_000
	growRate = 20_000 // SET/s
)

// longest is the longest reply to a command that comes at a fixed rate, to a server that was empty. If the command
// fills the server, the figure shows tables that move all at once and an allocator that stops.
func longest(command string) runner {
	return func(r *rig) outcome {
		var p999 [2]float64
		var stopped [2]openloop.Stops
		out := r.each(1, nil, func(who int, s *server) float64 {
			requests := timed(command, &counting{})
			load := r.cores.openLoop(s, growRate, requests)
			defer load.Close()
			harness.Must(load.Run(r.scaled(growKeys), func() bool { return false }))
			p999[who], stopped[who] = millis(requests.Times.ValueAtQuantile(99.9)), load.Stops()
			return millis(requests.Times.Max())
		})
		out.note = fmt.Sprintf("p99.9 %s, %s ms; %s", number(p999[peer]), number(p999[ours]), stopsNote(stopped))
		out.add("p999_ms", p999)
		return out
	}
}
