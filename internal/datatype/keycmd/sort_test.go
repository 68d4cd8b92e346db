package keycmd_test

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	text "strings"
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/bigbuf"
)

// TestAllocsOfSort checks that small sorts do not allocate.
func TestAllocsOfSort(t *testing.T) {
	r := newRig(t)
	r.Line("rpush l 5 3 10 a 1 2 7")
	r.Line("rpush n 5 3 10 1 2 7")
	r.Line("sadd s 5 3 10 1 2 7")
	r.Line("hset h5 f 3")
	r.Line("hset h1 f 4 g text")
	r.Line("mset w5 3 w10 text w1 7")
	cmdtest.Allocs(t, r,
		"sort n",
		"sort l alpha limit 1 2",
		"sort s desc",
		"sort n by w* get # get w* alpha",
		"sort n by nosort limit 1 2",
		"sort n by h*->f get h*->f get h*->g",
	)
}

// TestSortLarge sorts more elements than a sorter keeps room for, in each large form.
func TestSortLarge(t *testing.T) {
	const n = 20000
	r := newRig(t)
	for i := range n {
		v := fmt.Sprint(i * 7919 % n)
		r.Do("rpush", "l", v)
		r.Do("sadd", "s", "e"+v)
		r.Do("zadd", "z", v, "e"+v)
	}
	want := fmt.Sprintf("*3\r\n$4\r\n%d\r\n$5\r\n10000\r\n$5\r\n10001\r\n", 9999)
	if got := r.Line("sort l limit 9999 3"); got != want {
		t.Errorf("SORT of the list = %q, want %q", got, want)
	}
	want = "*2\r\n$5\r\ne9999\r\n$5\r\ne9998\r\n"
	for _, line := range []string{"sort s alpha desc limit 0 2", "sort z alpha desc limit 0 2"} {
		if got := r.Line(line); got != want {
			t.Errorf("%s = %q, want %q", line, got, want)
		}
	}
	if got := r.Line("sort z by nosort desc limit 0 1"); got != "*1\r\n$6\r\ne19999\r\n" {
		t.Errorf("SORT of the sorted set = %q, want e19999", got)
	}
	if got := r.Line("sort l store d"); got != ":20000\r\n" {
		t.Errorf("SORT STORE = %q, want 20000", got)
	}
	if got := r.Line("lrange d 9999 9999"); got != "*1\r\n$4\r\n9999\r\n" {
		t.Errorf("stored element 9999 = %q, want 9999", got)
	}
}

// TestLargeSortLeavesNoGarbage also compares the order with that of the standard library. Many elements are equal.
func TestLargeSortLeavesNoGarbage(t *testing.T) {
	const n = 30000
	r, chance := newRig(t), rng.New(1)
	var elements []string
	for range n {
		elements = append(elements, fmt.Sprint(int64(chance.Uint64())>>(12+chance.Uint64n(52))))
	}
	r.Do(append([]string{"rpush", "l"}, elements...)...)
	number := func(s string) int64 {
		v, _ := strconv.ParseInt(s, 10, 64)
		return v
	}
	for option, compare := range map[string]func(a, b string) int{
		"alpha": text.Compare,
		"desc":  func(a, b string) int { return cmp.Compare(number(b), number(a)) },
	} {
		want := resp.AppendCommand(nil, slices.SortedFunc(slices.Values(elements), compare)...)
		if r.Do("sort", "l", option) != string(want) {
			t.Errorf("%s: wrong order", option)
		}
		var before, after runtime.MemStats
		mapped := bigbuf.InUse()
		runtime.ReadMemStats(&before)
		r.Do("sort", "l", option, "limit", "0", "1")
		runtime.ReadMemStats(&after)
		// Other systems map nothing, and the checks of invariants allocate.
		measurable := runtime.GOOS == "linux" && !invariant.Enabled
		if garbage := after.TotalAlloc - before.TotalAlloc; measurable && garbage > 7*n {
			t.Errorf("%s: %d bytes of garbage, want at most %d", option, garbage, 7*n)
		}
		if bigbuf.InUse() > mapped {
			t.Errorf("%s: an array was not freed", option)
		}
	}
}

func BenchmarkSort(b *testing.B) {
	r := newRig(b)
	r.Ctx.Settings.Events = nil
	for i := range 1000 {
		r.Do("rpush", "l", fmt.Sprint(i*7919%1000))
		r.Do("set", fmt.Sprint("w", i), fmt.Sprint(i*31%1000))
	}
	for _, line := range []string{
		"sort l", "sort l alpha", "sort l limit 0 10", "sort l by w* get #", "sort l by w* limit 0 10",
	} {
		var argv [][]byte
		for _, w := range text.Fields(line) {
			argv = append(argv, []byte(w))
		}
		b.Run(text.ReplaceAll(line, " ", "-"), func(b *testing.B) {
			for b.Loop() {
				r.Run(argv)
			}
		})
	}
}
