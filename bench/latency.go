package main

import (
	"fmt"
)

const (
	growKeys = 10_000_000
	growRate = 20_000 // SET/s
)

// longest is the longest reply to a command that comes at a fixed rate, to a server that
// was empty. If it fills that, tables that are moved at once and an allocator that stops
// show here.
func longest(command ...string) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) { return longestOf(r, command) }
}

func longestOf(r *rig, command []string) (outcome, error) {
	var p999 [2]float64
	var stopped [2]stops
	out, err := r.each(1, nil, func(s *server) (float64, error) {
		load, err := r.open(s.addr, growRate, openKind{args: command, numbers: &counting{}, times: newTimes()})
		if err != nil {
			return 0, err
		}
		defer load.close()
		err = load.run(r.scaled(growKeys), func() bool { return false })
		times := load.kinds[0].times
		p999[whose(s)], stopped[whose(s)] = millis(times.ValueAtQuantile(99.9)), load.stops
		return millis(times.Max()), err
	})
	out.note = fmt.Sprintf("p99.9 %s, %s ms; %s", number(p999[peer]), number(p999[ours]), stopsNote(stopped))
	out.more = map[string]float64{"peer_p999_ms": p999[peer], "ours_p999_ms": p999[ours]}
	return out, err
}

// whose is the place of s in everything that exists once per server.
func whose(s *server) int {
	if s.name == "peer" {
		return peer
	}
	return ours
}

func millis(micros int64) float64 { return float64(micros) / 1000 }
