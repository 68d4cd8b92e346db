package verify

import (
	"cmp"
	"math"
	"strconv"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
)

// series reads a time series. It leaves out the size and the encoding of chunks.
func (r *reader) series() {
	r.samples(0)
	r.queue.ask(remote.Command{"TS.INFO", r.key}, func(info client.Reply) {
		r.add("retention", info.Field("retentionTime").Text)
		r.add("duplicates", cmp.Or(info.Field("duplicatePolicy").Text, "block")) // only some versions show the default
		maxTime, maxValue := info.Field("ignoreMaxTimeDiff").Text, info.Field("ignoreMaxValDiff").Text
		r.add("ignore", canonicalNumber(maxTime), canonicalNumber(maxValue))
		for _, label := range info.Field("labels").Elems {
			r.add("label", label.At(0).Text, label.At(1).Text)
		}
		for _, rule := range info.Field("rules").Elems {
			r.add(dataset.CreateRule(r.key, rule)...)
		}
		if source := info.Field("sourceKey"); !source.Nil {
			r.add("source", source.Text)
			r.openBucket()
		}
	})
}

// openBucket reads what the rule of a compacted series has gathered for its next sample.
func (r *reader) openBucket() {
	const digits = 12 // sums differ in their last bits with the order of their terms
	r.queue.try(remote.Command{"TS.GET", r.key, "LATEST"}, func(sample client.Reply) {
		v, _ := strconv.ParseFloat(sample.At(1).Text, 64)
		r.addDetail(sample.At(0).Text, strconv.FormatFloat(v, 'g', digits, 64))
	})
}

// samples reads the samples from a timestamp on.
func (r *reader) samples(from int64) {
	command := remote.Command{"TS.RANGE", r.key, strconv.FormatInt(from, 10), "+", "COUNT", strconv.Itoa(pageElements)}
	r.queue.ask(command, func(page client.Reply) {
		for _, sample := range page.Elems {
			r.add(sample.At(0).Text, canonicalNumber(sample.At(1).Text))
		}
		last := page.At(pageElements - 1).At(0).Int()
		if len(page.Elems) == pageElements && last < math.MaxInt64 {
			r.samples(last + 1)
		}
	})
}

// canonicalNumber undoes the differences in how versions print a number. Other text counts as 0.
func canonicalNumber(number string) string {
	v, _ := strconv.ParseFloat(number, 64)
	return strconv.FormatFloat(v, 'x', -1, 64)
}
