package rig

import (
	"fmt"

	"sigrun/bench/openloop"
	"sigrun/bench/witness"
	"sigrun/test/harness"
)

// OpenLoop returns a load of that many requests a second, connected to s. The caller closes it.
func (p Placement) OpenLoop(s *harness.Node, rate float64, kinds ...openloop.Kind) *openloop.Load {
	return p.OpenLoopOf(0, s, rate, kinds...)
}

// OpenLoopOf is OpenLoop with that many connections.
func (p Placement) OpenLoopOf(conns int, s *harness.Node, rate float64, kinds ...openloop.Kind) *openloop.Load {
	o := openloop.Options{Addr: s.Addr, Conns: conns, Rate: rate, Kinds: kinds, Sharing: p.Sharing()}
	if !o.Sharing && len(p.Server) == 1 {
		// A witness needs the right to raise its priority. Without one, the note says so.
		o.Witness, _ = witness.Call(p.Server[0])
	}
	load, err := openloop.Connect(o)
	harness.Must(err)
	return load
}

// StopsNote is the part of a note that tells what the machine did.
func StopsNote(s [2]openloop.Stops) string {
	return "the machine stalled generator + server for up to " + stopsText(s[Peer]) + ", " + stopsText(s[Ours])
}

func stopsText(s openloop.Stops) string {
	server := Number(Millis(s.Server.Microseconds()))
	if s.Unwatched {
		server = "?"
	}
	return fmt.Sprintf("%s + %s ms (%d requests)", Number(Millis(s.Generator.Microseconds())), server, s.Lost)
}

// Millis converts microseconds to milliseconds.
func Millis(micros int64) float64 { return float64(micros) / 1000 }
