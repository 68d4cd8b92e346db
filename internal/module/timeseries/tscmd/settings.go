package config

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/module/timeseries/series"
)

// seriesRows are the settings of time series, with the names that Redis 8 gives them.
var seriesRows = []row{
	{id: TSChunkSizeBytes, name: "ts-chunk-size-bytes", kind: integer(48, 1<<20), def: "4096", flags: Hidden},
	{id: TSRetentionPolicy, name: "ts-retention-policy", kind: integer(0, math.MaxInt64), def: "0", flags: Hidden},
	{id: TSDuplicatePolicy, name: "ts-duplicate-policy", kind: enum("block", "last", "first", "min", "max", "sum"), def: "block", flags: Hidden},
	{id: TSEncoding, name: "ts-encoding", kind: enum("compressed", "uncompressed"), def: "compressed", flags: Hidden},
	{id: TSCompactionPolicy, name: "ts-compaction-policy", kind: checked(checkCompactions), def: "", flags: Hidden},
	{id: TSIgnoreMaxTimeDiff, name: "ts-ignore-max-time-diff", kind: integer(0, math.MaxInt64), def: "0", flags: Hidden},
	{id: TSIgnoreMaxValDiff, name: "ts-ignore-max-val-diff", kind: checked(checkDifference), def: "0", flags: Hidden},
	{id: TSNumThreads, name: "ts-num-threads", kind: integer(1, 16), def: "3", flags: Hidden | Immutable},
}

func checkDifference(s string) error {
	if f, err := strconv.ParseFloat(s, 64); err != nil || f < 0 || math.IsNaN(f) {
		return errors.New("argument must be a number that is not negative")
	}
	return nil
}

// Compaction is a rule of ts-compaction-policy.
type Compaction struct {
	Rule      series.Rule
	Retention int64 // of the destination, in milliseconds
}

var errCompactions = errors.New("argument must be rules like avg:1M:30d, separated by semicolons")

func checkCompactions(s string) error {
	_, err := ParseCompactions(s)
	return err
}

// ParseCompactions reads rules of the form aggregator:bucket:retention[:alignment].
func ParseCompactions(s string) (all []Compaction, err error) {
	for rule := range strings.FieldsFuncSeq(s, func(r rune) bool { return r == ';' }) {
		parts := strings.Split(rule+":0", ":")
		if len(parts) != 4 && len(parts) != 5 {
			return nil, errCompactions
		}
		kind, bucket, retention, align := series.AggregatorNamed(parts[0]), spanMillis(parts[1]), spanMillis(parts[2]), spanMillis(parts[3])
		if kind == 0 || bucket <= 0 || retention < 0 || align < 0 {
			return nil, errCompactions
		}
		all = append(all, Compaction{series.NewRule(kind, series.Buckets{Duration: bucket, Align: align}), retention})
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
