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
	byPrefix map[string]*samePrefix
	lengths  prefixlen.Set // of the keys of byPrefix
	added    uint64
	found    []pattern // buffer for matching
}

type pattern struct {
	*topic
	number uint64 // ascends with the time of the first subscription
}

// samePrefix is the patterns with one literal beginning.
type samePrefix struct {
	list []pattern // oldest first
	left int       // how many of them have lost their listeners
}

func (ps *patterns) add(t *topic) {
	prefix := string(glob.Prefix(t.name))
	same := ps.byPrefix[prefix]
	if same == nil {
		same = new(samePrefix)
		ps.byPrefix[prefix] = same
		ps.lengths.Add(prefix)
	}
	ps.added++
	same.list = append(same.list, pattern{t, ps.added})
}

// remove removes a pattern that has lost its last listener.
func (ps *patterns) remove(t *topic) {
	prefix := string(glob.Prefix(t.name))
	same := ps.byPrefix[prefix]
	same.left++
	switch {
	case same.left == len(same.list):
		delete(ps.byPrefix, prefix)
		ps.lengths.Remove(prefix)
	case 2*same.left >= len(same.list): // a client may drop many patterns at once, and they share this cost
		same.list, same.left = slices.DeleteFunc(same.list, func(p pattern) bool { return p.count == 0 }), 0
	}
}

// matching returns the patterns that match channel, oldest first. The slice is valid until the next call.
func (ps *patterns) matching(channel []byte) []pattern {
	clear(ps.found)
	ps.found = ps.found[:0]
	for _, n := range ps.lengths.Lengths() {
		if n > len(channel) {
			break
		}
		same := ps.byPrefix[string(channel[:n])]
		if same == nil {
			continue
		}
		for _, p := range same.list {
			if p.count > 0 && glob.Match(p.name, channel) {
				ps.found = append(ps.found, p)
			}
		}
	}
	slices.SortFunc(ps.found, func(a, b pattern) int { return cmp.Compare(a.number, b.number) })
	return ps.found
}
