package bloomcmd

import (
	"cmp"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/net/resp"
)

// The queries of a t-digest all have one form: a key, some numbers, and an answer for each. digestQuery makes a handler
// from a parser and an answer. Ranks are worked out from the estimated CDF and quantiles, with the total weight as the
// number of values. The minimum and the maximum are known exactly, so the answers deal with the ends first.

// answer writes the reply to one argument of a query.
type answer func(w *resp.Writer, t sketch.TDigest, x float64)

// digestQuery makes the handler of a command that takes a key and numbers, and has an answer for each.
func digestQuery(parse numberParser, write answer) command.Handler {
	return func(c *command.Ctx) error {
		t, err := digests.read(c, 0, errNoDigest)
		if err != nil {
			return err
		}
		numbers, err := appendNumbers(make([]float64, 0, usualNumbers), c, parse)
		if err != nil {
			return err
		}
		if err := chargeQueries(c, t, len(numbers)); err != nil {
			return err
		}
		c.W.Array(len(numbers))
		for _, x := range numbers {
			write(c.W, t, x)
		}
		return nil
	}
}

// chargeQueries charges the budget for n passes over the summary of t. The first is free.
func chargeQueries(c *command.Ctx, t sketch.TDigest, n int) error {
	const centroidsPerStep = 4
	if !c.Budget().Take(t.SummaryBytes()) {
		return c.Budget().Err()
	}
	return charge(c, budget.Product(n-1, t.SummaryLen()/centroidsPerStep))
}

// numberNamed returns a parser of any number, whose error has the given name.
func numberNamed(name command.ReplyError) numberParser {
	return func(b []byte) (float64, error) { return parseNamed(b, name) }
}

func parseQuantile(b []byte) (float64, error) {
	q, err := parseNamed(b, "quantile")
	if q < 0 || q > 1 {
		err = digestErr + "quantile should be in [0,1]"
	}
	return q, err
}

func parseRank(b []byte) (float64, error) {
	n, ok := num.ParseInt(b)
	switch {
	case !ok:
		return 0, digestErr + "error parsing rank"
	case n < 0:
		return 0, digestErr + "rank needs to be non negative"
	}
	return float64(n), nil
}

func writeQuantile(w *resp.Writer, t sketch.TDigest, q float64) { w.Double(t.Summary().Quantile(q)) }

func writeCDF(w *resp.Writer, t sketch.TDigest, x float64) { w.Double(t.Summary().CDF(x)) }

// Ranks that no value has.
const (
	rankInEmpty = -2 // the digest has no values
	rankBefore  = -1 // the value precedes all others
)

// writeRank writes how many values are below x, plus half of those equal to it. It rounds a half down.
func writeRank(w *resp.Writer, t sketch.TDigest, x float64) {
	switch s := t.State(); {
	case s.Weight == 0:
		w.Int(rankInEmpty)
	case x < s.Min:
		w.Int(rankBefore)
	case x > s.Max:
		w.Int(int64(s.Weight))
	default:
		below := float64(t.Summary().CDF(x) * s.Weight) // the conversion forbids a fused operation
		w.Int(int64(math.Ceil(below - 0.5)))
	}
}

// writeReverseRank writes how many values are above x, plus half of those equal to it.
func writeReverseRank(w *resp.Writer, t sketch.TDigest, x float64) {
	switch s := t.State(); {
	case s.Weight == 0:
		w.Int(rankInEmpty)
	case x > s.Max:
		w.Int(rankBefore)
	case x < s.Min:
		w.Int(int64(s.Weight))
	default:
		below := t.Summary().CDF(x) * s.Weight
		w.Int(int64(s.Weight - math.Round(below)))
	}
}

// writeByRank writes the value that has n smaller ones.
func writeByRank(w *resp.Writer, t sketch.TDigest, n float64) {
	switch s := t.State(); {
	case s.Weight == 0:
		w.Double(math.NaN())
	case n == 0:
		w.Double(s.Min)
	case n >= s.Weight:
		w.Double(math.Inf(1))
	default:
		writeQuantile(w, t, n/s.Weight)
	}
}

// writeByReverseRank writes the value that has n larger ones.
func writeByReverseRank(w *resp.Writer, t sketch.TDigest, n float64) {
	switch s := t.State(); {
	case s.Weight == 0:
		w.Double(math.NaN())
	case n == 0:
		w.Double(s.Max)
	case n >= s.Weight:
		w.Double(math.Inf(-1))
	default:
		writeQuantile(w, t, (s.Weight-n-1)/s.Weight)
	}
}

// digestExtreme makes the handler of TDIGEST.MIN or TDIGEST.MAX, which ask for the value at rank 0.
func digestExtreme(write answer) command.Handler {
	return func(c *command.Ctx) error {
		t, err := digests.read(c, 0, errNoDigest)
		if err != nil {
			return err
		}
		write(c.W, t, 0)
		return nil
	}
}

// TDIGEST.TRIMMED_MEAN key low high
func digestTrimmedMean(c *command.Ctx) error {
	t, errKey := digests.read(c, 0, errNoDigest)
	low, errLow := parseNamed(c.Arg(2), "low_cut_percentile")
	high, errHigh := parseNamed(c.Arg(3), "high_cut_percentile")
	switch err := cmp.Or(errKey, errLow, errHigh); {
	case err != nil:
		return err
	case min(low, high) < 0 || max(low, high) > 1:
		return digestErr + "low_cut_percentile and high_cut_percentile should be in [0,1]"
	case low >= high:
		return digestErr + "low_cut_percentile should be lower than high_cut_percentile"
	}
	if err := chargeQueries(c, t, 1); err != nil {
		return err
	}
	c.W.Double(t.Summary().TrimmedMean(low, high))
	return nil
}
