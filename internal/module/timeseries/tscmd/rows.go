package tscmd

import "sigrun/internal/command"

// Parts of the syntax.
const (
	policy     = " (BLOCK | FIRST | LAST | MIN | MAX | SUM)"
	aggregator = " (AVG | SUM | MIN | MAX | RANGE | COUNT | FIRST | LAST | STD.P | STD.S | VAR.P | VAR.S | TWA" +
		" | COUNTNAN | COUNTALL)"

	seriesEdits = " [RETENTION milliseconds:int] [CHUNK_SIZE chunk-bytes:int] [DUPLICATE_POLICY" + policy + "]" +
		" [IGNORE time:int difference:double] [LABELS (label value) ...]"
	newSeries = " [ENCODING (COMPRESSED | UNCOMPRESSED)]" + seriesEdits
	increment = "key:key amount:double [TIMESTAMP time:int]" + newSeries

	timeRange = " from:int to:int [LATEST] [FILTER_BY_TS time:int ...] [FILTER_BY_VALUE min:double max:double]" +
		" [COUNT rows:int]" +
		" [[ALIGN origin:int] AGGREGATION" + aggregator + " bucket:int [BUCKETTIMESTAMP (START | MID | END)] [EMPTY]]"
	labelFilters = " [WITHLABELS | SELECTED_LABELS label ...] FILTER matcher ..."
	labelRange   = timeRange + " [EXCLUDEEMPTY]" + labelFilters + " [GROUPBY label REDUCE reducer]"
	keysRange    = "numkeys:int key:key ..." + timeRange
)

// Complexities.
const (
	perRule   = "O(1) per sample and rule"
	perSample = "O(N) in the samples in the range"
	perMatch  = "O(N log N) in the matching series"
)

const (
	adds      = command.Write | command.DenyOOM
	readKey   = command.KeyRO | command.KeyAccess
	updateKey = command.KeyRW | command.KeyUpdate
)

// firstKeys says that the first n arguments are keys.
func firstKeys(n int, flags command.KeyFlag) []command.KeySpec {
	return []command.KeySpec{
		{Flags: flags, Search: command.SearchIndex, Pos: 1, Find: command.FindRange, Last: n - 1, Step: 1},
	}
}

var (
	// keysOfSamples is every third argument.
	keysOfSamples = []command.KeySpec{
		{Flags: updateKey, Search: command.SearchIndex, Pos: 1, Find: command.FindRange, Last: -1, Step: 3},
	}
	// countedKeys describes the arguments "numkeys key ...".
	countedKeys = []command.KeySpec{
		{Flags: readKey, Search: command.SearchIndex, Pos: 1, Find: command.FindKeyNum, FirstKey: 1, Step: 1},
	}
)

// withSharedTraits adds what all rows have in common.
func withSharedTraits(rows []*command.Spec) []*command.Spec {
	for _, row := range rows {
		row.Categories = command.CatTimeSeries
		row.Flags |= command.UndeclaredKeys // labels and compaction rules lead to other series
	}
	return rows
}

// rows are the commands. Some arities are looser than the syntax, because the handler has a better error to give.
var rows = []*command.Spec{
	{
		Name: "ts.create", Arity: -2, Since: "1.0.0", Flags: adds | command.Fast,
		Keys:       firstKeys(1, command.KeyRW|command.KeyInsert),
		Summary:    "Creates a time series.",
		Complexity: "O(1)",
		Syntax:     "key:key" + newSeries,
	},
	{
		Name: "ts.alter", Arity: -2, Since: "1.0.0", Flags: adds,
		Keys:       firstKeys(1, updateKey),
		Summary:    "Changes the settings or labels of a series.",
		Complexity: "O(N) in the labels",
		Syntax:     "key:key" + seriesEdits,
	},
	{
		Name: "ts.add", Arity: -4, Since: "1.0.0", Flags: adds | command.ConstantTime, Parts: command.OnePart,
		Keys:       firstKeys(1, updateKey),
		Summary:    "Adds a sample, and creates the series if needed.",
		Complexity: perRule,
		Syntax:     "key:key timestamp:int value:double [ON_DUPLICATE" + policy + "]" + newSeries,
	},
	{
		Name: "ts.madd", Arity: -4, Since: "1.0.0", Flags: adds, Parts: command.OnePart,
		Keys:       keysOfSamples,
		Summary:    "Adds samples to existing series.",
		Complexity: perRule,
		Syntax:     "(key:key timestamp:int value:double) ...",
	},
	{
		Name: "ts.incrby", Arity: -3, Since: "1.0.0", Flags: adds, Parts: command.OnePart,
		Keys:       firstKeys(1, updateKey),
		Summary:    "Adds a sample that is the newest value plus an amount.",
		Complexity: perRule,
		Syntax:     increment,
	},
	{
		Name: "ts.decrby", Arity: -3, Since: "1.0.0", Flags: adds, Parts: command.OnePart,
		Keys:       firstKeys(1, updateKey),
		Summary:    "Adds a sample that is the newest value minus an amount.",
		Complexity: perRule,
		Syntax:     increment,
	},
	{
		Name: "ts.del", Arity: 4, Since: "1.6.0", Flags: command.Write, Parts: command.OnePart,
		Keys:       firstKeys(1, command.KeyRW|command.KeyDelete),
		Summary:    "Deletes the samples in a range of time.",
		Complexity: perSample,
		Syntax:     "key:key from:int to:int",
	},
	{
		Name: "ts.createrule", Arity: -6, Since: "1.0.0", Flags: command.Write,
		Keys:       firstKeys(2, updateKey|command.KeyAccess),
		Summary:    "Makes one series the compaction of another.",
		Complexity: "O(1)",
		Syntax:     "source:key destination:key AGGREGATION" + aggregator + " bucket:int [origin:int]",
	},
	{
		Name: "ts.deleterule", Arity: 3, Since: "1.0.0", Flags: command.Write | command.Fast,
		Keys:       firstKeys(2, updateKey),
		Summary:    "Ends a compaction.",
		Complexity: "O(1)",
		Syntax:     "source:key destination:key",
	},
	{
		Name: "ts.get", Arity: -2, Since: "1.0.0", Flags: command.ReadOnly | command.Fast,
		Keys:       firstKeys(1, readKey),
		Summary:    "Returns the newest sample.",
		Complexity: "O(1)",
		Syntax:     "key:key [LATEST]",
	},
	{
		Name: "ts.info", Arity: -2, Since: "1.0.0", Flags: command.ReadOnly | command.Fast,
		Keys:       firstKeys(1, readKey),
		Summary:    "Describes a series.",
		Complexity: "O(1)",
		Syntax:     "key:key [DEBUG]",
	},
	{
		Name: "ts.range", Arity: -4, Since: "1.0.0", Flags: command.ReadOnly,
		Keys:       firstKeys(1, readKey),
		Summary:    "Returns or aggregates a range of samples.",
		Complexity: perSample,
		Syntax:     "key:key" + timeRange,
	},
	{
		Name: "ts.revrange", Arity: -4, Since: "1.4.0", Flags: command.ReadOnly,
		Keys:       firstKeys(1, readKey),
		Summary:    "Returns or aggregates a range of samples, newest first.",
		Complexity: perSample,
		Syntax:     "key:key" + timeRange,
	},
	{
		Name: "ts.nrange", Arity: -5, Since: "8.10.0", Flags: command.ReadOnly | command.MovableKeys,
		Keys:       countedKeys,
		Summary:    "Returns several series side by side.",
		Complexity: perSample,
		Syntax:     keysRange,
	},
	{
		Name: "ts.nrevrange", Arity: -5, Since: "8.10.0", Flags: command.ReadOnly | command.MovableKeys,
		Keys:       countedKeys,
		Summary:    "Returns several series side by side, newest first.",
		Complexity: perSample,
		Syntax:     keysRange,
	},
	{
		Name: "ts.read", Arity: -3, Since: "8.10.0", Flags: command.ReadOnly | command.Blocking,
		Keys:       firstKeys(1, readKey),
		Summary:    "Returns the samples from a time on, and may wait for them.",
		Complexity: perSample,
		Syntax:     "key:key timestamp:int [BLOCK milliseconds:int least:int] [MAX_COUNT most:int]",
	},
	{
		Name: "ts.mget", Arity: -3, Since: "1.0.0", Flags: command.ReadOnly,
		Summary:    "Returns the newest samples of the series with certain labels.",
		Complexity: perMatch,
		Syntax:     "[LATEST]" + labelFilters,
	},
	{
		Name: "ts.mrange", Arity: -4, Since: "1.0.0", Flags: command.ReadOnly,
		Summary:    "Returns ranges of the series with certain labels.",
		Complexity: perSample,
		Syntax:     labelRange,
	},
	{
		Name: "ts.mrevrange", Arity: -4, Since: "1.4.0", Flags: command.ReadOnly,
		Summary:    "Returns ranges of the series with certain labels, newest first.",
		Complexity: perSample,
		Syntax:     labelRange,
	},
	{
		Name: "ts.queryindex", Arity: -2, Since: "1.0.0", Flags: command.ReadOnly,
		Summary:    "Lists the series with certain labels.",
		Complexity: perMatch,
		Syntax:     "matcher ...",
	},
	{
		Name: "ts.querylabels", Arity: -2, Since: "8.10.0", Flags: command.ReadOnly,
		Summary:    "Lists the names of labels, or the values of one.",
		Complexity: perMatch,
		Syntax:     "(LABELS | VALUES label) [FILTER matcher ...]",
	},
	{
		Name: "timeseries.refreshcluster", Arity: 1, Since: "1.6.0", Flags: command.Fast,
		Summary:    "Does nothing, because queries by labels always follow the cluster.",
		Complexity: "O(1)",
	},
}
