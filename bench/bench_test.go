package main

import (
	"math"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

func TestRequestNumbers(t *testing.T) {
	r := newRequest([]string{"SET", "k####", "1##x", "#"}, 2, &counting{n: 98})
	want := "*4\r\n$3\r\nSET\r\n$5\r\nk0098\r\n$4\r\n199x\r\n$1\r\n0\r\n" +
		"*4\r\n$3\r\nSET\r\n$5\r\nk0101\r\n$4\r\n102x\r\n$1\r\n3\r\n"
	if got := string(r()); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	turns := newRequest([]string{"ZADD", "##", "m%%", ";", "GET", "##"}, 3, &counting{n: 5})
	if got, want := string(turns()), "*3\r\n$4\r\nZADD\r\n$2\r\n05\r\n$3\r\nm05\r\n*2\r\n$3\r\nGET\r\n$2\r\n06\r\n"+
		"*3\r\n$4\r\nZADD\r\n$2\r\n07\r\n$3\r\nm07\r\n"; got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	testkit.Allocs(t, 0, func() { r() })
}

func TestUniformStaysBelow(t *testing.T) {
	seen := map[uint64]bool{}
	u := &uniform{chance: rng.New(1), n: 7}
	for range 1000 {
		seen[u.next()] = true
	}
	if len(seen) != 7 || seen[7] {
		t.Errorf("drew %v", seen)
	}
}

func TestScatteredDrawsEachOnce(t *testing.T) {
	const n = 1500
	seen := map[uint64]bool{}
	s := &scattered{n: n}
	for range n {
		seen[s.next()] = true
	}
	if len(seen) != n || seen[n] {
		t.Errorf("drew %d different numbers", len(seen))
	}
}

// TestZipfShape compares the frequency of the first ranks with their probability.
func TestZipfShape(t *testing.T) {
	const n, draws = 1000, 400_000
	for _, s := range []float64{0.5, 0.99, 1, 1.5} {
		z := newZipf(rng.New(7), n, s)
		counts := make([]float64, n)
		for range draws {
			counts[z.next()]++
		}
		sum := 0.0
		for k := 1; k <= n; k++ {
			sum += math.Pow(float64(k), -s)
		}
		for _, rank := range []int{0, 1, 2, 9, 99} {
			want := draws * math.Pow(float64(rank+1), -s) / sum
			if off := math.Abs(counts[rank] - want); off > 5*math.Sqrt(want)+1 {
				t.Errorf("s=%v: rank %d came %v times, want about %.0f", s, rank, counts[rank], want)
			}
		}
	}
}

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		limit      limit
		higher     bool
		peer, ours float64
		holds      bool
		text       string
	}{
		{times(0.9), false, 10, 9, true, "≤0.90×"},
		{times(0.9), false, 10, 9.1, false, "≤0.90×"},
		{times(0.99), true, 0.5, 0.495, true, "≥0.99×"},
		{times(0.99), true, 0.5, 0.49, false, "≥0.99×"},
		{flat(48), false, none, 48, true, "≤48.0"},
		{flat(1.5), true, none, 1.4, false, "≥1.50"},
	} {
		out := outcome{peer: c.peer, ours: c.ours}
		if got := c.limit.holds(out, c.higher); got != c.holds {
			t.Errorf("%s of %v: %v for %v", c.limit.text(c.higher), c.peer, got, c.ours)
		}
		if got := c.limit.text(c.higher); got != c.text {
			t.Errorf("printed as %s, want %s", got, c.text)
		}
	}
}

func TestChooseCells(t *testing.T) {
	for list, want := range map[string]string{
		"get-p16":       "get-p16",
		"evict,get-p16": "get-p16 evict-lru evict-lfu",
		"evict, idle":   "idle evict-lru evict-lfu",
	} {
		chosen, err := chooseCells(list)
		testkit.NoError(t, err)
		var names []string
		for _, c := range chosen {
			names = append(names, c.name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%q chose %s; want %s", list, got, want)
		}
	}
	if all, err := chooseCells("all"); err != nil || len(all) != len(cells) {
		t.Errorf("all are %d cells, %v; want %d", len(all), err, len(cells))
	}
	if _, err := chooseCells("get-p16,nonsense"); err == nil {
		t.Error("an unknown name was accepted")
	}
	seen := map[string]bool{}
	for _, c := range cells {
		if seen[c.name] {
			t.Errorf("two cells are named %s", c.name)
		}
		seen[c.name] = true
	}
}
