package manager

import (
	"fmt"
	"strings"

	"sigrun/internal/hash"
)

func setOf(slots ...int) *hash.SlotSet {
	set := new(hash.SlotSet)
	for _, slot := range slots {
		set.Add(slot)
	}
	return set
}

func span(first, last int) *hash.SlotSet {
	set := new(hash.SlotSet)
	set.AddRange(first, last)
	return set
}

// bracketed formats slots as "[0-5],[9]".
func bracketed(slots *hash.SlotSet) string {
	var ranges []string
	for first, last := range slots.Ranges() {
		if first == last {
			ranges = append(ranges, fmt.Sprintf("[%d]", first))
		} else {
			ranges = append(ranges, fmt.Sprintf("[%d-%d]", first, last))
		}
	}
	return list(ranges)
}

// spaced formats slots as "0-5 9-9".
func spaced(slots *hash.SlotSet) string {
	var ranges []string
	for first, last := range slots.Ranges() {
		ranges = append(ranges, fmt.Sprintf("%d-%d", first, last))
	}
	return strings.Join(ranges, " ")
}
