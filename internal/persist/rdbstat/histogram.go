package rdbstat

import "github.com/HdrHistogram/hdrhistogram-go"

// significantDigits is the precision of the percentiles in the reports of valkey-check-rdb.
const significantDigits = 3

// histogram is an HDR histogram that takes no memory until its first value, because most groups stay empty.
type histogram struct {
	limit  int64 // larger values are not counted
	values *hdrhistogram.Histogram
}

func (h *histogram) add(n int64) {
	if n > h.limit {
		return
	}
	if h.values == nil {
		h.values = hdrhistogram.New(1, h.limit, significantDigits)
	}
	_ = h.values.RecordValue(n) // it is within the range
}

// percentile returns the value that p percent of all do not exceed, or 0 if there are none. From 2,048 on, that is the
// upper end of a bucket.
func (h *histogram) percentile(p float64) int64 {
	if h.values == nil {
		return 0
	}
	return h.values.ValueAtPercentile(p)
}
