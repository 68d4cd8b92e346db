package hashslot

import "testing"

// FuzzCRC16 compares with the definition, which takes one bit at a time.
func FuzzCRC16(f *testing.F) {
	const text = "\xff123456789 the quick brown fox \x80\x00"
	for n := range len(text) {
		f.Add([]byte(text[:n]))
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		var want uint16
		for _, b := range p {
			want ^= uint16(b) << 8
			for range 8 {
				want = want<<1 ^ want>>15*0x1021
			}
		}
		if got := crc16(p); got != want {
			t.Errorf("%q: got %#x, want %#x", p, got, want)
		}
	})
}

func TestHashTags(t *testing.T) {
	for key, tag := range map[string]string{"x{a}{b}": "a", "{}{a}": "{}{a}", "{{a}}": "{a", "}{a": "}{a", "": ""} {
		if Slot([]byte(key)) != int(crc16([]byte(tag))%Slots) {
			t.Errorf("%q is not in the slot of %q", key, tag)
		}
	}
	for pattern, want := range map[string]bool{
		"a": true, "x{a}*": true, "*{a}": false, "{a?}": false, "{}{a}*": false, `\{a}`: false,
	} {
		if slot, ok := PatternSlot([]byte(pattern)); ok != want || ok && slot != Slot([]byte("a")) {
			t.Errorf("PatternSlot(%q) = %d, %v, want %v (if true, the slot of a)", pattern, slot, ok, want)
		}
	}
}
