package version

import "testing"

func TestNumber(t *testing.T) {
	for text, want := range map[string]int{"7.2.4": 0x070204, "8.10.0": 0x080a00, "255.255.255": 0xffffff} {
		if got, ok := Number(text); !ok || got != want {
			t.Errorf("Number(%q) = %#x, %t, want %#x, true", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "8", "8.4", "8.4.", "8.4.0.1", "8.256.0", "8.-1.0", "8.+1.0", "8.4.0\r\n"} {
		if _, ok := Number(text); ok {
			t.Errorf("%q passes as a version", text)
		}
	}
}
