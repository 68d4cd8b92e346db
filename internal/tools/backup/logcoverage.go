package backup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/quorum/shards"
	"sigrun/internal/tools/shared/report"
)

// coverage describes which times of each shard a search of the archive has seen. Its error names what the archive lacks
// within the filter's range: the time between two streams of a shard, or a whole shard.
func (h history) coverage(f Filter) (text string, gaps error) {
	type span struct{ first, last int64 }
	spans := map[int]span{}
	for _, stream := range h.streams {
		first, last := stream.FirstTime(), stream.LastTime()
		if first == 0 {
			continue
		}
		if earlier, exists := spans[stream.Shard]; exists {
			if first > earlier.last && !f.isEarly(first-1) && !f.isLate(earlier.last) {
				gaps = errors.Join(gaps, fmt.Errorf("the archive of %s lacks any writes between %s and %s",
					h.subject(stream.Shard), report.Time(earlier.last), report.Time(first)))
			}
			first = min(first, earlier.first)
		}
		spans[stream.Shard] = span{first, last}
	}
	for _, number := range h.shardsWithSlots() {
		if _, exists := spans[number]; !exists && len(spans) > 0 {
			gaps = errors.Join(gaps, fmt.Errorf("the archive has no writes of shard %d", number))
		}
	}

	isInRange := func(s span) bool { return !f.isEarly(s.last) && !f.isLate(s.first) }
	if len(spans) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(spans)), isInRange) {
		gaps = errors.Join(gaps, errors.New("the archive does not reach the time that was asked for"))
	}

	var parts []string
	for _, number := range slices.Sorted(maps.Keys(spans)) {
		part := fmt.Sprintf("from %s to %s", report.Time(spans[number].first), report.Time(spans[number].last))
		if len(spans) > 1 {
			part += fmt.Sprintf(" for shard %d", number)
		}
		parts = append(parts, part)
	}
	if len(parts) == 0 {
		return "The archive has no timestamps", gaps
	}
	return "The archive reaches " + strings.Join(parts, ", "), gaps
}

// shardsWithSlots returns the shards that had slots at the time of the newest base, in ascending order.
func (h history) shardsWithSlots() []int {
	if len(h.periods) == 0 {
		return nil
	}
	newest := h.periods[len(h.periods)-1]
	record, err := shards.DecodeRecord([]byte(newest.Base.Shards[newest.Shard].Record))
	if err != nil || record.Map == nil { // the source is no cluster
		return nil
	}
	var numbers []int
	for _, shard := range record.Map.Shards {
		if !shard.Slots.Empty() {
			numbers = append(numbers, int(shard.ID))
		}
	}
	return numbers
}
