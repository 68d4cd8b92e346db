package tscmd

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// The setting ts-compaction-policy lists the rules that a series gets when a sample creates it.

// policyRule is a rule of the compaction policy.
type policyRule struct {
	series.Rule
	retention int64 // the destination's retention, in milliseconds
}

var errCompactionPolicy = errors.New("argument must be rules like avg:1M:30d, separated by semicolons")

func checkCompactionPolicy(policy string) error {
	_, err := parseCompactionPolicy(policy)
	return err
}

func parseCompactionPolicy(policy string) (rules []policyRule, err error) {
	for text := range strings.FieldsFuncSeq(policy, func(r rune) bool { return r == ';' }) {
		rule, ok := parsePolicyRule(text)
		if !ok {
			return nil, errCompactionPolicy
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// parsePolicyRule reads aggregator:bucket:retention[:alignment].
func parsePolicyRule(text string) (_ policyRule, ok bool) {
	parts := strings.Split(text, ":")
	if len(parts) == 3 {
		parts = append(parts, "0")
	}
	if len(parts) != 4 {
		return policyRule{}, false
	}

	kind := series.AggregatorNamed(parts[0])
	buckets := series.Buckets{Duration: parseMillis(parts[1]), Align: parseMillis(parts[3])}
	retention := parseMillis(parts[2])
	ok = kind != series.None && buckets.Duration > 0 && buckets.Align >= 0 && retention >= 0
	return policyRule{series.NewRule(kind, buckets), retention}, ok
}

// millisPerUnit has the units of a duration. A small m is a millisecond, and a capital one a minute.
var millisPerUnit = map[string]int64{"m": 1, "s": 1000, "M": 60_000, "h": 3_600_000, "d": 86_400_000}

// parseMillis reads a number with its unit, which 0 does not need. The result is negative for anything else.
func parseMillis(s string) int64 {
	digits := strings.TrimRight(s, "msMhd")
	unit, known := millisPerUnit[s[len(digits):]]
	n, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case err != nil || n < 0:
		return -1
	case n == 0:
		return 0
	case !known || n > math.MaxInt64/unit:
		return -1
	}
	return n * unit
}

func (r policyRule) aggregator() []byte { return []byte(strings.ToUpper(r.State.Kind.String())) }

// destination returns the key to which r compacts the series of a key.
func (r policyRule) destination(key []byte) []byte {
	name := fmt.Appendf(nil, "%s_%s_%d", key, r.aggregator(), r.Duration)
	if r.Align != 0 {
		name = fmt.Append(name, "_", r.Align)
	}
	return name
}

// applyCompactionPolicy gives a new series the rules of the policy, and creates their destinations. It skips a rule
// whose destination exists already, or lies in another hash slot.
func (in instance) applyCompactionPolicy(c *command.Ctx, s keyedSeries, rules []policyRule) {
	for _, rule := range rules {
		kind, bucket := rule.aggregator(), decimal(rule.Duration)
		name := rule.destination(s.key.B)
		destination := keyspace.KeyOf(name)
		if !mayLink(c, s.key, destination) || c.Tx.Exists(destination) {
			continue
		}

		d := in.defaults()
		d.Retention = rule.retention
		d.IgnoreTime, d.IgnoreValue = 0, 0
		d.labels = slices.Clone(s.Labels()).With([]byte("aggregation"), kind).With([]byte("time_bucket"), bucket)
		d.create(c, destination)

		link(c, s, destination, rule.Rule)
		c.Effect([]byte("TS.CREATERULE"), s.key.B, name, []byte("AGGREGATION"), kind, bucket, decimal(rule.Align))
	}
}
