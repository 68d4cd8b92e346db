package rdbstat

import "github.com/HdrHistogram/hdrhistogram-go"

// significantDigits is the precision of the percentiles in the reports of valkey-check-rdb.
const significantDigits = 3

// histogram is an HDR histogram that grows with its largest value. A file may have thousands of groups, and the whole
// range would take 100 KB for each.
type histogram struct {
	limit  int64 // larger values are not counted
	values *hdrhistogram.Histogram
}

func (h *histogram) add(n int64) {
	if n > h.limit {
		return
	}
	if h.values == nil || n > h.values.HighestTrackableValue() {
		h.grow(2 * max(n, 1))
	}
	_ = h.values.RecordValue(n) // it is within the range
}

func (h *histogram) grow(highest int64) {
	larger := hdrhistogram.New(1, highest, significantDigits)
	if h.values != nil {
		larger.Merge(h.values)
	}
	h.values = larger
}

// percentile returns the value that p percent of all do not exceed, or 0 if there are none. From 2,048 on, that is the
// upper end of a bucket.
func (h *histogram) percentile(p float64) int64 {
	if h.values == nil {
		return 0
	}
	return h.values.ValueAtPercentile(p)
}
