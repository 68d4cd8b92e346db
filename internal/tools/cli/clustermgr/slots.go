package clustermgr

import (
	"fmt"
	"strings"

	"sigrun/internal/base/hashslot"
)

func setOf(slots ...int) *hashslot.SlotSet {
	set := new(hashslot.SlotSet)
	for _, slot := range slots {
		set.Add(slot)
	}
	return set
}

func slotRange(first, last int) *hashslot.SlotSet {
	set := new(hashslot.SlotSet)
	set.AddRange(first, last)
	return set
}

// bracketed formats slots as "[0-5],[9]".
func bracketed(slots *hashslot.SlotSet) string {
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
func spaced(slots *hashslot.SlotSet) string {
	var ranges []string
	for first, last := range slots.Ranges() {
		ranges = append(ranges, fmt.Sprintf("%d-%d", first, last))
	}
	return strings.Join(ranges, " ")
}
