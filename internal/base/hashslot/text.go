package hashslot

import (
	"fmt"
	"strconv"
	"strings"
)

// All returns the set of all slots.
func All() *SlotSet {
	var all SlotSet
	all.AddRange(0, Slots-1)
	return &all
}

// Text lists the ranges of the set, as in "0-5460 9000". It is "" for the empty set.
func (s *SlotSet) Text() string {
	var words []string
	for first, last := range s.Ranges() {
		word := strconv.Itoa(first)
		if last != first {
			word += "-" + strconv.Itoa(last)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// MarshalText implements encoding.TextMarshaler with Text.
func (s SlotSet) MarshalText() ([]byte, error) { return []byte(s.Text()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. After an error the set is unchanged.
func (s *SlotSet) UnmarshalText(text []byte) error {
	var set SlotSet
	for word := range strings.FieldsSeq(string(text)) {
		from, to, isRange := strings.Cut(word, "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.ParseUint(from, 10, SlotBits)
		last, lastErr := strconv.ParseUint(to, 10, SlotBits)
		if firstErr != nil || lastErr != nil || first > last {
			return fmt.Errorf("%.20q is not a range of slots", word)
		}
		set.AddRange(int(first), int(last))
	}
	*s = set
	return nil
}
