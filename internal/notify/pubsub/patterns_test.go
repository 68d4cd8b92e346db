package pubsub

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/glob"
)

// allPatterns returns the patterns, oldest first.
func (h *Hub) allPatterns() (all []pattern) {
	for _, t := range h.topics[Pattern] {
		list := h.patterns.byPrefix.Of(string(glob.Prefix(t.name)))
		all = append(all, list[slices.IndexFunc(list, func(p pattern) bool { return p.topic == t })])
	}
	slices.SortFunc(all, func(a, b pattern) int { return int(a.number) - int(b.number) })
	return all
}

// TestPatterns compares the index with trying each pattern in turn.
func TestPatterns(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var ps patterns
		var all []*topic
		rt.Repeat(map[string]func(*rapid.T){
			"add": func(rt *rapid.T) {
				name := rapid.StringMatching(`[ab]{0,2}[ab*?\[\]\\]{0,3}`).Draw(rt, "pattern")
				all = append(all, &topic{name: []byte(name), count: 1})
				ps.add(all[len(all)-1])
			},
			"remove": func(rt *rapid.T) {
				if len(all) == 0 {
					rt.Skip()
				}
				i := rapid.IntRange(0, len(all)-1).Draw(rt, "index")
				all[i].count = 0
				ps.remove(all[i])
				all = slices.Delete(all, i, i+1)
			},
			"": func(rt *rapid.T) {
				channel := []byte(rapid.StringMatching(`[ab\]]{0,3}`).Draw(rt, "channel"))
				differs := func(t *topic) bool { return !glob.Match(t.name, channel) }
				want := slices.DeleteFunc(slices.Clone(all), differs)
				got := ps.matching(channel)
				if !slices.EqualFunc(got, want, func(p pattern, t *topic) bool { return p.topic == t }) {
					rt.Fatalf("%q matches %d patterns, want %d in their order", channel, len(got), len(want))
				}
			},
		})
	})
}

func TestPatternsWithOtherBeginningsAreNotTried(t *testing.T) {
	h := New(1, func(int) {})
	for i := range 100 {
		sub := h.join(Pattern, fmt.Appendf(nil, "user:%d:*", i), &Client{})
		sub.topic.name = []byte("*") // matches if it is tried
	}
	tried := 0
	h.eachMatch(Channel, []byte("user:7:mail"), func(Kind, *topic) { tried++ })
	if tried != 1 {
		t.Errorf("%d patterns were tried, want 1", tried)
	}
}
