package bloomcmd

import (
	"cmp"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/budget"
)

// answer writes the reply to one argument of a query.
type answer func(w *resp.Writer, t sketch.TDigest, x float64)

// digestQuery makes a handler for TDIGEST.… key number ...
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

// chargeQueries charges for that many passes over the summary of t. The first is free.
func chargeQueries(c *command.Ctx, t sketch.TDigest, n int) error {
	const centroidsPerStep = 4
	if !c.Budget().Take(t.SummaryBytes()) {
		return c.Budget().Err()
	}
	return charge(c, budget.Product(n-1, t.SummaryLen()/centroidsPerStep))
}

func parseValue(name command.ReplyError) numberParser {
	return func(b []byte) (float64, error) { return parseNamed(b, name) }
}

func parseQuantile(b []byte) (float64, error) {
	q, err := parseNamed(b, "quantile")
	if q < 0 || q > 1 {
		err = digestSays + "quantile should be in [0,1]"
	}
	return q, err
}

func parseRank(b []byte) (float64, error) {
	n, ok := num.ParseInt(b)
	switch {
	case !ok:
		return 0, digestSays + "error parsing rank"
	case n < 0:
		return 0, digestSays + "rank needs to be non negative"
	}
	return float64(n), nil
}

func quantile(w *resp.Writer, t sketch.TDigest, q float64) { w.Double(t.Summary().Quantile(q)) }

func cdf(w *resp.Writer, t sketch.TDigest, x float64) { w.Double(t.Summary().CDF(x)) }

// Ranks that no value has.
const (
	rankInEmpty = -2
	rankBefore  = -1
)

// rank rounds halves down, and so does reverseRank.
func rank(w *resp.Writer, t sketch.TDigest, x float64) {
	switch s := t.State(); {
	case s.Weight == 0:
		w.Int(rankInEmpty)
	case x < s.Min:
		w.Int(rankBefore)
	case x > s.Max:
		w.Int(int64(s.Weight))
	default:
		w.Int(int64(math.Ceil(float64(t.Summary().CDF(x)*s.Weight) - 0.5)))
	}
}

func reverseRank(w *resp.Writer, t sketch.TDigest, x float64) {
	switch s := t.State(); {
	case s.Weight == 0:
		w.Int(rankInEmpty)
	case x > s.Max:
		w.Int(rankBefore)
	case x < s.Min:
		w.Int(int64(s.Weight))
	default:
		w.Int(int64(s.Weight - math.Round(t.Summary().CDF(x)*s.Weight)))
	}
}

func byRank(reverse bool) answer {
	return func(w *resp.Writer, t sketch.TDigest, n float64) {
		s := t.State()
		first, beyond, below := s.Min, math.Inf(1), n
		if reverse {
			first, beyond, below = s.Max, math.Inf(-1), s.Weight-n-1
		}
		switch {
		case s.Weight == 0:
			w.Double(math.NaN())
		case n == 0:
			w.Double(first)
		case n >= s.Weight:
			w.Double(beyond)
		default:
			quantile(w, t, below/s.Weight)
		}
	}
}

// TDIGEST.MIN key
// TDIGEST.MAX key
func digestEnd(largest bool) command.Handler {
	write := byRank(largest)
	return func(c *command.Ctx) error {
		t, err := digests.read(c, 0, errNoDigest)
		if err == nil {
			write(c.W, t, 0)
		}
		return err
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
		return digestSays + "low_cut_percentile and high_cut_percentile should be in [0,1]"
	case low >= high:
		return digestSays + "low_cut_percentile should be lower than high_cut_percentile"
	}
	if err := chargeQueries(c, t, 1); err != nil {
		return err
	}
	c.W.Double(t.Summary().TrimmedMean(low, high))
	return nil
}
