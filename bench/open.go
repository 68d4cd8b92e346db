package main

import (
	"fmt"

	"sigrun/bench/openloop"
	"sigrun/bench/witness"
	"sigrun/test/harness"
)

// openLoop returns a load of that many requests a second, connected to s. The caller closes it.
func (p placement) openLoop(s *harness.Node, rate float64, kinds ...openloop.Kind) *openloop.Load {
	o := openloop.Options{Addr: s.Addr, Rate: rate, Kinds: kinds, Sharing: p.sharing()}
	if !o.Sharing && len(p.server) == 1 {
		// A witness needs the right to raise its priority. Without one, the note says so.
		o.Witness, _ = witness.Call(p.server[0])
	}
	load, err := openloop.Connect(o)
	harness.Must(err)
	return load
}

// stopsNote is the part of a note that tells what the machine did.
func stopsNote(s [2]openloop.Stops) string {
	return "the machine stalled generator + server for up to " + stopsText(s[peer]) + ", " + stopsText(s[ours])
}

func stopsText(s openloop.Stops) string {
	server := number(millis(s.Server.Microseconds()))
	if s.Unwatched {
		server = "?"
	}
	return fmt.Sprintf("%s + %s ms (%d requests)", number(millis(s.Generator.Microseconds())), server, s.Lost)
}

func millis(micros int64) float64 { return float64(micros) / 1000 }
