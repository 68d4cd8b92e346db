package hashslot

import "testing"

func TestTextOfSets(t *testing.T) {
	for _, text := range []string{"", "0", "16383", "0-16383", "0-5 7 9-10"} {
		var set SlotSet
		if err := set.UnmarshalText([]byte(text)); err != nil || set.Text() != text {
			t.Errorf("round trip = %q, %v, want %q", set.Text(), err, text)
		}
	}
	for _, text := range []string{"16384", "-1", "5-4", "1-2-3", "a", "1-", "0-16384"} {
		set := All()
		if err := set.UnmarshalText([]byte("3 " + text)); err == nil || set.Len() != Slots {
			t.Errorf("%q: got %v and %d slots, want an error and an unchanged set", text, err, set.Len())
		}
	}
}
