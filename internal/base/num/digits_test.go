package num

import (
	"fmt"
	"strconv"
	"testing"
)

// TestEveryByteInEveryPlace puts each byte among digits, where eight of them are checked at once.
func TestEveryByteInEveryPlace(t *testing.T) {
	for _, digits := range []string{"1000000000000000000", "9999999999999999999", "12345678"} {
		for at := 1; at < len(digits); at++ {
			for c := range 256 {
				text := []byte(digits)
				text[at] = byte(c)
				want, err := strconv.ParseUint(string(text), 10, 64)
				if got, ok := ParseUint(text); ok != (err == nil) || got != want {
					t.Fatalf("ParseUint(%q) = %d, %v, want %d, %v", text, got, ok, want, err)
				}
			}
		}
	}
}

// TestAppendPadded tries every number in both halves of eight digits. Nothing behind the digits may change.
func TestAppendPadded(t *testing.T) {
	for half := range uint64(10_000) {
		v, n := half*10_000+(9999-half), 8+int(half%14)
		buf := fmt.Appendf(nil, "%40s", "")
		text := appendPadded(buf[:1], v, n)
		if want := fmt.Sprintf("%-40s", fmt.Sprintf(" %0*d", n, v)); string(buf) != want || len(text) != 1+n {
			t.Fatalf("got %q in %q, want %q", text, buf, want)
		}
	}
}
