package cmdtest

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// AnyMembers draws up to 200 members, often with repeats. Some are integers, and a few are too long for a listpack.
func AnyMembers(t *rapid.T) (members []string) {
	prefixes := rapid.SliceOfN(rapid.SampledFrom([]string{"", "-", "0", "m", "m", strings.Repeat("long", 20)}), 1, 2).
		Draw(t, "prefixes")
	first, period := rapid.IntRange(0, 50).Draw(t, "first"), rapid.IntRange(1, 400).Draw(t, "period")
	for i := range int(rapid.Uint64().Draw(t, "n")*0x9e3779b9%200) + 1 {
		members = append(members, prefixes[i%len(prefixes)]+strconv.Itoa((first+i*37)%period))
	}
	return members
}

// Bulk describes the commands of a collection that take many members.
type Bulk struct {
	Add, Remove, Get string                              // the names of the commands
	Element          func(member string, i int) []string // the arguments of Add for the ith member
	Content          func(key string) []string           // in a fixed order
}

// LikeOneByOne checks that a command with many members does what one command for each would do. So does a copy of the
// value, whether by COPY or by DUMP and RESTORE.
func (b Bulk) LikeOneByOne(outer *testing.T, r *Rig) {
	rapid.Check(outer, func(t *rapid.T) {
		r.Line("del bulk single")
		for range 4 {
			name := rapid.SampledFrom([]string{b.Add, b.Add, b.Remove, b.Get}).Draw(t, "command")
			all, count, replies := []string{name, "bulk"}, int64(0), ""
			for i, member := range AnyMembers(t) {
				element := []string{member}
				if name == b.Add {
					element = b.Element(member, i)
				}
				all = append(all, element...)
				count += r.Ask(outer, append([]string{name, "single"}, element...)...).Int()
				replies += strings.TrimPrefix(string(r.writer.Buf), "*1\r\n")
			}
			want := ":" + strconv.FormatInt(count, 10) + "\r\n"
			if name == b.Get {
				want = "*" + strconv.Itoa(len(all)-2) + "\r\n" + replies
			}
			if got := r.Do(all...); got != want {
				t.Fatalf("%q = %q, want %q", all, got, want)
			}
			r.Line("del copied restored")
			r.Line("copy bulk copied")
			r.Do("restore", "restored", "0", r.Ask(outer, "dump", "bulk").Text)
			for _, key := range []string{"bulk", "copied", "restored"} {
				if got, want := b.Content(key), b.Content("single"); !slices.Equal(got, want) {
					t.Fatalf("after %q, %s holds %q, want %q", all, key, got, want)
				}
			}
		}
	})
}
