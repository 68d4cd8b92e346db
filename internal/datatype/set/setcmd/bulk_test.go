package setcmd_test

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/datatype/cmdtest"
)

func sortedTexts(t testing.TB, r *cmdtest.Rig, words ...string) []string {
	return slices.Sorted(slices.Values(r.Ask(t, words...).Texts()))
}

func TestManyMembersAtOnce(t *testing.T) {
	r := newRig(t)
	cmdtest.Bulk{
		Add: "sadd", Remove: "srem", Get: "smismember",
		Element: func(member string, _ int) []string { return []string{member} },
		Content: func(key string) []string { return sortedTexts(t, r, "smembers", key) },
	}.LikeOneByOne(t, r)
}

func TestAlgebraAndPopsAgainstSlices(outer *testing.T) {
	r := newRig(outer)
	distinct := func(s []string) []string { return slices.Compact(slices.Sorted(slices.Values(s))) }
	rapid.Check(outer, func(t *rapid.T) {
		a, b := distinct(cmdtest.AnyMembers(t)), distinct(cmdtest.AnyMembers(t))
		r.Line("del a b")
		r.Do(append([]string{"sadd", "a"}, a...)...)
		r.Do(append([]string{"sadd", "b"}, b...)...)
		expect := func(want []string, words ...string) {
			if got := sortedTexts(outer, r, words...); !slices.Equal(got, want) {
				t.Fatalf("%q = %q, want %q", words, got, want)
			}
		}
		without := func(some []string) []string {
			return slices.DeleteFunc(slices.Clone(a), func(m string) bool { return slices.Contains(some, m) })
		}
		expect(without(b), "sdiff", "a", "b")
		expect(without(without(b)), "sinter", "a", "b")
		r.Line("sunionstore d a b")
		expect(distinct(slices.Concat(a, b)), "smembers", "d")

		n := rapid.IntRange(1, len(a)).Draw(t, "pops")
		rest := without(sortedTexts(outer, r, "spop", "a", strconv.Itoa(n)))
		if len(rest) != len(a)-n {
			t.Fatalf("%d of %d members are left after %d pops", len(rest), len(a), n)
		}
		expect(rest, "smembers", "a")
	})
}
