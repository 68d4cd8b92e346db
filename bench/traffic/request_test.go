package traffic

import (
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

func TestRequestNumbers(t *testing.T) {
	r := newRequest([]string{"SET", "k####", "1##x", "#"}, 2, &Counting{n: 98})
	want := "*4\r\n$3\r\nSET\r\n$5\r\nk0098\r\n$4\r\n199x\r\n$1\r\n0\r\n" +
		"*4\r\n$3\r\nSET\r\n$5\r\nk0101\r\n$4\r\n102x\r\n$1\r\n3\r\n"
	if got := string(r()); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	turns := newRequest([]string{"ZADD", "##", "m%%", ";", "GET", "##"}, 3, &Counting{n: 5})
	if got, want := string(turns()), "*3\r\n$4\r\nZADD\r\n$2\r\n05\r\n$3\r\nm05\r\n*2\r\n$3\r\nGET\r\n$2\r\n06\r\n"+
		"*3\r\n$4\r\nZADD\r\n$2\r\n07\r\n$3\r\nm07\r\n"; got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	testkit.Allocs(t, 0, func() { r() })
}

func TestUniformStaysBelow(t *testing.T) {
	seen := map[uint64]bool{}
	u := &Uniform{chance: rng.New(1), n: 7}
	for range 1000 {
		seen[u.Next()] = true
	}
	if len(seen) != 7 || seen[7] {
		t.Errorf("drew %v, want the numbers 0 to 6", seen)
	}
}
