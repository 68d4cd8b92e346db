package keycmd

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/ds/listpack"
)

// pusher records a list's elements as effects, in place of the command that produced
// them.
type pusher struct {
	c    *command.Ctx
	argv [][]byte // the RPUSH being built
}

// pushWords is the most words that one effect has.
const pushWords = 512

var wordDel, wordRPush = []byte("DEL"), []byte("RPUSH")

// pusher returns a pusher for the list to be stored under name, or nil if replaying the SORT gives the same list. A
// replay can differ if BY or GET read hash fields, because it would also find expired fields. It can also differ under
// BY with ALPHA, where the order of equal weights depends on the process's hash seed and sorting algorithm.
func (s *sorter) pusher(name []byte) *pusher {
	hasField := func(p pattern) bool { return p.field != nil }
	fields := s.by != nil && s.by.field != nil || slices.ContainsFunc(s.gets, hasField)
	mayTie := s.alpha && s.by != nil && !s.asIs
	if !(fields || mayTie) || !s.c.Propagating() {
		return nil
	}
	s.c.Effect(wordDel, name)
	return &pusher{s.c, [][]byte{wordRPush, name}}
}

func (p *pusher) add(e listpack.Entry) {
	if len(p.argv) == pushWords {
		p.flush()
	}
	p.argv = append(p.argv, listpack.AppendText(nil, e))
}

func (p *pusher) flush() {
	p.c.Effect(p.argv...)
	p.argv = p.argv[:2]
}
