package zset

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
)

// checkShortDecimal checks that a text that would be sent as stored is what num.AppendDouble prints for its value.
func checkShortDecimal(t *testing.T, b []byte) (ok bool) {
	if !isShortDecimal(b) {
		return false
	}
	f, err := strconv.ParseFloat(string(b), 64)
	var room [num.MaxDoubleLen]byte
	if text := num.AppendDouble(room[:0], f); err != nil || string(text) != string(b) {
		t.Fatalf("AppendDouble = %q, want %q: %v", string(text), b, err)
	}
	return true
}

func TestShortDecimal(t *testing.T) {
	for _, text := range []string{"1.5", "-0.25", "0.0001", "123.4567", "-999999.9"} {
		if !checkShortDecimal(t, []byte(text)) {
			t.Errorf("isShortDecimal(%q) failed, want success", text)
		}
	}
	for _, text := range []string{"", "1", "-1", ".5", "1.", "-.5", "01.5", "1.50", "1e5", "1.5e1", "1..5", "+1.5",
		"0.0000001", "inf", "1.1234567", "123456789012345.5", "0x1.8", "1_0.5", "-", "-01.5", "1.5 ",
		"123", "12.", ".25", "1.2.3", "0.00001", "1234.5678"} {
		if isShortDecimal([]byte(text)) {
			t.Errorf("isShortDecimal(%q) succeeded, want a failure", text)
		}
	}
	const seed = 11
	src := rng.New(seed)
	for range 200_000 {
		digits, places := src.Uint64()>>(30+src.Uint64n(34)), 1+src.Uint64n(shortPlaces+2)
		text := fmt.Appendf(nil, "%0*d", int(places)+1, digits)
		text = slices.Insert(text, len(text)-int(places), '.')
		checkShortDecimal(t, text)
		checkShortDecimal(t, append([]byte{'-'}, text...))
	}
}

func FuzzShortDecimal(f *testing.F) {
	f.Add([]byte("1.5"))
	f.Add([]byte("-0.0001"))
	f.Fuzz(func(t *testing.T, b []byte) { checkShortDecimal(t, b) })
}
