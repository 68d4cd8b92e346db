package prefixlen

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

type member struct {
	prefix string
	gone   bool
}

func (m *member) Gone() bool { return m.gone }

// TestLists compares Lists with one list of all members.
func TestLists(t *testing.T) {
	word := rapid.StringMatching(`[ab]{0,2}`)
	rapid.Check(t, func(rt *rapid.T) {
		var lists Lists[*member]
		var all []*member
		rt.Repeat(map[string]func(*rapid.T){
			"add": func(rt *rapid.T) {
				m := &member{prefix: word.Draw(rt, "prefix")}
				all = append(all, m)
				lists.Add(m.prefix, m)
			},
			"remove": func(rt *rapid.T) {
				if len(all) == 0 {
					rt.Skip()
				}
				i := rapid.IntRange(0, len(all)-1).Draw(rt, "index")
				lent := lists.Of(all[i].prefix)
				before := slices.Clone(lent)
				all[i].gone = true
				lists.NoteGone(all[i].prefix)
				all = slices.Delete(all, i, i+1)
				if !slices.Equal(lent, before) {
					rt.Fatal("a list has changed after it was handed out")
				}
			},
			"": func(rt *rapid.T) {
				key := word.Draw(rt, "key")
				differs := func(m *member) bool { return !strings.HasPrefix(key, m.prefix) }
				want := slices.DeleteFunc(slices.Clone(all), differs)
				slices.SortStableFunc(want, func(a, b *member) int { return len(a.prefix) - len(b.prefix) })
				var got []*member
				for _, members := range lists.Covering([]byte(key)) {
					got = append(got, members...)
				}
				if len(got) > 2*len(want) || !slices.Equal(slices.DeleteFunc(got, (*member).Gone), want) {
					rt.Fatalf("%q has %d members, want %d in their order", key, len(got), len(want))
				}
			},
		})
	})
}
