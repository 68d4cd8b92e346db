package cells

import (
	"fmt"

	"sigrun/bench/openloop"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

const (
	growKeys = 10_000_000
	growRate = 20_000 // SET/s
)

// longest is the longest reply to a command that comes at a fixed rate, to a server that was empty. If the command
// fills the server, the figure shows tables that move all at once and an allocator that stops.
func longest(command string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		var p999 [2]float64
		var stopped [2]openloop.Stops
		out := r.Each(1, nil, func(who int, s *server) float64 {
			requests := traffic.Timed(command, &traffic.Counting{})
			load := r.Cores.OpenLoop(s, growRate, requests)
			defer load.Close()
			harness.Must(load.Run(r.Scaled(growKeys), func() bool { return false }))
			p999[who], stopped[who] = rig.Millis(requests.Times.ValueAtQuantile(99.9)), load.Stops()
			return rig.Millis(requests.Times.Max())
		})
		out.Note = fmt.Sprintf("p99.9 %s, %s ms; %s",
			rig.Number(p999[peer]), rig.Number(p999[ours]), rig.StopsNote(stopped))
		out.Add("p999_ms", p999)
		return out
	}
}
