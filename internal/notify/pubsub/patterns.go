package pubsub

import (
	"cmp"
	"slices"

	"sigrun/internal/base/glob"
	"sigrun/internal/ds/prefixlen"
)

// patterns finds the patterns that match a channel. It tries only those whose literal beginning the channel has, so a
// pattern for each user or device does not slow down the messages of the others. Hub.mu guards it.
type patterns struct {
	byPrefix prefixlen.Lists[pattern]
	added    uint64
	found    []pattern // buffer for matching
}

type pattern struct {
	*topic
	number uint64 // ascends with the time of the first subscription
}

// Gone implements prefixlen.Member.
func (p pattern) Gone() bool { return p.count == 0 }

func (ps *patterns) add(t *topic) {
	ps.added++
	ps.byPrefix.Add(string(glob.Prefix(t.name)), pattern{t, ps.added})
}

// remove removes a pattern that has lost its last listener.
func (ps *patterns) remove(t *topic) { ps.byPrefix.NoteGone(string(glob.Prefix(t.name))) }

// matching returns the patterns that match channel, oldest first. The slice is valid until the next call.
func (ps *patterns) matching(channel []byte) []pattern {
	clear(ps.found)
	ps.found = ps.found[:0]
	for _, list := range ps.byPrefix.Covering(channel) {
		for _, p := range list {
			if !p.Gone() && glob.Match(p.name, channel) {
				ps.found = append(ps.found, p)
			}
		}
	}
	slices.SortFunc(ps.found, func(a, b pattern) int { return cmp.Compare(a.number, b.number) })
	return ps.found
}
