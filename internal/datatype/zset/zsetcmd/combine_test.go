package zsetcmd_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/testkit"
)

// scores is the model of a sorted set.
type scores map[string]int

// fillRandomly adds n members to key, some of them integers and many with equal scores. A plain set has the score 1.
func fillRandomly(r *cmdtest.Rig, src *rng.Source, key string, n int, plain bool) scores {
	model := scores{}
	for len(model) < n {
		member, score := strconv.Itoa(int(src.Uint64n(uint64(n*3/2)))), int(src.Uint64n(200))-100
		if member[len(member)-1]%2 == 0 {
			member = "m" + member
		}
		if plain {
			score = 1
			r.Do("sadd", key, member)
		} else {
			r.Do("zadd", key, strconv.Itoa(score), member)
		}
		model[member] = score
	}
	return model
}

// reply is the reply that lists s with its scores.
func (s scores) reply() string {
	members := slices.SortedFunc(maps.Keys(s), func(a, b string) int { return cmp.Or(s[a]-s[b], cmp.Compare(a, b)) })
	var words []string
	for _, member := range members {
		words = append(words, member, strconv.Itoa(s[member]))
	}
	reply := fmt.Sprintf("*%d\r\n", len(words))
	for i, word := range words {
		words[i] = fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return reply + strings.Join(words, "")
}

// TestCombine compares the set operations with maps, at sizes that need each form of an outcome.
func TestCombine(t *testing.T) {
	for _, n := range []int{10, 48, 49, 120, 300, 2048, 2049} {
		for plain := range 4 { // which of the sets is plain, if any
			r, src := newRig(t), rng.New(uint64(n))
			a := fillRandomly(r, src, "a", n, plain == 0)
			b := fillRandomly(r, src, "b", n+1, plain == 1)
			c := fillRandomly(r, src, "c", n+2, plain == 2)
			union, inter, diff := scores{}, scores{}, scores{}
			holders := map[string]int{}
			for _, set := range []scores{a, b, c} {
				for member, score := range set {
					union[member] += score
					holders[member]++
				}
			}
			for member, score := range a {
				switch holders[member] {
				case 1:
					diff[member] = score
				case 3:
					inter[member] = union[member]
				}
			}
			checkCombined(t, r, "zunion", union)
			checkCombined(t, r, "zinter", inter)
			checkCombined(t, r, "zdiff", diff)
			for line, want := range map[string]int{
				"zintercard 3 c b a": len(inter), "zintercard 3 a b c limit 7": min(len(inter), 7),
				"zintercard 1 a": n, "zintercard 2 a absent": 0,
			} {
				if got := testkit.Show(r.Ask(t, strings.Fields(line)...)); got != ":"+strconv.Itoa(want) {
					t.Errorf("%d members: %s: got %s, want %d", n, line, got, want)
				}
			}
		}
	}
}

func checkCombined(t *testing.T, r *cmdtest.Rig, name string, want scores) {
	t.Helper()
	if got := r.Line(name + " 3 a b c withscores"); got != want.reply() {
		t.Errorf("%s: got %.200q, want %.200q", name, got, want.reply())
	}
	r.Line(name + "store to 3 a b c")
	if got := r.Line("zrange to 0 -1 withscores"); got != want.reply() {
		t.Errorf("%sstore: got %.200q, want %.200q", name, got, want.reply())
	}
}
