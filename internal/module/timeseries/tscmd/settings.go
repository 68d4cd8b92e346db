package tscmd

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/module/timeseries/series"
)

// The settings of time series, with the names that Redis 8 gives them.
var (
	settingChunkSizeBytes = config.Define(config.Row{
		Name: "ts-chunk-size-bytes", Kind: config.Integer(48, 1<<20),
		Default: "4096", Flags: config.Hidden,
	})
	settingRetentionPolicy = config.Define(config.Row{
		Name: "ts-retention-policy", Kind: config.Integer(0, math.MaxInt64),
		Default: "0", Flags: config.Hidden,
	})
	settingDuplicatePolicy = config.Define(config.Row{
		Name: "ts-duplicate-policy", Kind: config.Enum("block", "last", "first", "min", "max", "sum"),
		Default: "block", Flags: config.Hidden,
	})
	settingEncoding = config.Define(config.Row{
		Name: "ts-encoding", Kind: config.Enum("compressed", "uncompressed"),
		Default: "compressed", Flags: config.Hidden,
	})
	settingCompactionPolicy = config.Define(config.Row{
		Name: "ts-compaction-policy", Kind: config.Checked(checkCompactions),
		Default: "", Flags: config.Hidden,
	})
	settingIgnoreMaxTimeDiff = config.Define(config.Row{
		Name: "ts-ignore-max-time-diff", Kind: config.Integer(0, math.MaxInt64),
		Default: "0", Flags: config.Hidden,
	})
	settingIgnoreMaxValDiff = config.Define(config.Row{
		Name: "ts-ignore-max-val-diff", Kind: config.Checked(checkDifference),
		Default: "0", Flags: config.Hidden,
	})
	_ = config.Define(config.Row{
		Name: "ts-num-threads", Kind: config.Integer(1, 16),
		Default: "3", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
)

func checkDifference(s string) error {
	if f, err := strconv.ParseFloat(s, 64); err != nil || f < 0 || math.IsNaN(f) {
		return errors.New("argument must be a number that is not negative")
	}
	return nil
}

// policyRule is a rule of ts-compaction-policy.
type policyRule struct {
	Rule      series.Rule
	Retention int64 // of the destination, in milliseconds
}

var errCompactions = errors.New("argument must be rules like avg:1M:30d, separated by semicolons")

func checkCompactions(s string) error {
	_, err := parseCompactions(s)
	return err
}

// parseCompactions reads rules of the form aggregator:bucket:retention[:alignment].
func parseCompactions(s string) (all []policyRule, err error) {
	for rule := range strings.FieldsFuncSeq(s, func(r rune) bool { return r == ';' }) {
		parts := strings.Split(rule+":0", ":")
		if len(parts) != 4 && len(parts) != 5 {
			return nil, errCompactions
		}
		kind, bucket, retention, align := series.AggregatorNamed(parts[0]), spanMillis(parts[1]), spanMillis(parts[2]), spanMillis(parts[3])
		if kind == 0 || bucket <= 0 || retention < 0 || align < 0 {
			return nil, errCompactions
		}
		all = append(all, policyRule{series.NewRule(kind, series.Buckets{Duration: bucket, Align: align}), retention})
	}
	return all, nil
}

// spanMillis reads a number with its unit. The result is negative for anything else.
func spanMillis(s string) int64 {
	digits := strings.TrimRight(s, "msMhd")
	unit := map[string]int64{"m": 1, "s": 1000, "M": 60_000, "h": 3_600_000, "d": 86_400_000}[s[len(digits):]]
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 0 || n > 0 && (unit == 0 || n > math.MaxInt64/unit) {
		return -1
	}
	return n * unit
}
