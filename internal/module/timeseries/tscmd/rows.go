package tscmd

import "sigrun/internal/command"

const (
	duplicates   = " (BLOCK | FIRST | LAST | MIN | MAX | SUM)]"
	seriesEdits  = " [RETENTION milliseconds:int] [CHUNK_SIZE chunk-bytes:int] [DUPLICATE_POLICY" + duplicates + " [IGNORE time:int difference:double] [LABELS (label value) ...]"
	newSeries    = " [ENCODING (COMPRESSED | UNCOMPRESSED)]" + seriesEdits
	increment    = "key:key amount:double [TIMESTAMP time:int]" + newSeries
	aggregator   = " (AVG | SUM | MIN | MAX | RANGE | COUNT | FIRST | LAST | STD.P | STD.S | VAR.P | VAR.S | TWA | COUNTNAN | COUNTALL)"
	labelFilters = " [WITHLABELS | SELECTED_LABELS label ...] FILTER matcher ..."
	timeRange    = ` from:int to:int [LATEST] [FILTER_BY_TS time:int ...] [FILTER_BY_VALUE min:double max:double] [COUNT rows:int]
		[[ALIGN origin:int] AGGREGATION` + aggregator + " bucket:int [BUCKETTIMESTAMP (START | MID | END)] [EMPTY]]"
	labelRange = timeRange + " [EXCLUDEEMPTY]" + labelFilters + " [GROUPBY label REDUCE reducer]"
	keysRange  = "numkeys:int key:key ..." + timeRange
)

// rows returns the commands about time series.
func rows() []*command.Spec {
	const (
		reads, removes, adds, fast = command.ReadOnly, command.Write, command.Write | command.DenyOOM, command.Fast
		read, update               = command.KeyRO | command.KeyAccess, command.KeyRW | command.KeyUpdate

		constant, perRule, samples, matches = "O(1)", "O(1) per sample and rule", "O(N) in the samples in the range", "O(N log N) in the matching series"
	)
	keys := func(flags command.KeyFlag, last, step int) []command.KeySpec {
		return []command.KeySpec{{Flags: flags, Search: command.SearchIndex, Pos: 1, Find: command.FindRange, Last: last, Step: step}}
	}
	source, target := keys(read, 0, 1), keys(update, 0, 1)
	counted := []command.KeySpec{{Flags: read, Search: command.SearchIndex, Pos: 1, Find: command.FindKeyNum, FirstKey: 1, Step: 1}}
	// Some arities are looser than the syntax, because a handler has a better error to give.
	all := []*command.Spec{
		{
			Name: "ts.create", Arity: -2, Since: "1.0.0", Flags: adds | fast,
			Keys:       keys(command.KeyRW|command.KeyInsert, 0, 1),
			Summary:    "Creates a time series.",
			Complexity: constant,
			Syntax:     "key:key" + newSeries,
		},
		{
			Name: "ts.alter", Arity: -2, Since: "1.0.0", Flags: adds,
			Keys:       target,
			Summary:    "Changes the settings or labels of a series.",
			Complexity: "O(N) in the labels",
			Syntax:     "key:key" + seriesEdits,
		},
		{
			Name: "ts.add", Arity: -4, Since: "1.0.0", Flags: adds | command.ConstantTime,
			Keys:       target,
			Summary:    "Adds a sample, and creates the series if needed.",
			Complexity: perRule,
			Syntax:     "key:key timestamp:int value:double [ON_DUPLICATE" + duplicates + newSeries,
		},
		{
			Name: "ts.madd", Arity: -4, Since: "1.0.0", Flags: adds,
			Keys:       keys(update, -1, 3),
			Summary:    "Adds samples to existing series.",
			Complexity: perRule,
			Syntax:     "(key:key timestamp:int value:double) ...",
		},
		{
			Name: "ts.incrby", Arity: -3, Since: "1.0.0", Flags: adds,
			Keys:       target,
			Summary:    "Adds a sample that is the newest value plus an amount.",
			Complexity: perRule,
			Syntax:     increment,
		},
		{
			Name: "ts.decrby", Arity: -3, Since: "1.0.0", Flags: adds,
			Keys:       target,
			Summary:    "Adds a sample that is the newest value minus an amount.",
			Complexity: perRule,
			Syntax:     increment,
		},
		{
			Name: "ts.del", Arity: 4, Since: "1.6.0", Flags: removes,
			Keys:       keys(command.KeyRW|command.KeyDelete, 0, 1),
			Summary:    "Deletes the samples in a range of time.",
			Complexity: samples,
			Syntax:     "key:key from:int to:int",
		},
		{
			Name: "ts.createrule", Arity: -5, Since: "1.0.0", Flags: removes,
			Keys:       keys(update|command.KeyAccess, 1, 1),
			Summary:    "Makes one series the compaction of another.",
			Complexity: constant,
			Syntax:     "source:key destination:key AGGREGATION" + aggregator + " bucket:int [origin:int]",
		},
		{
			Name: "ts.deleterule", Arity: 3, Since: "1.0.0", Flags: removes | fast,
			Keys:       keys(update, 1, 1),
			Summary:    "Ends a compaction.",
			Complexity: constant,
			Syntax:     "source:key destination:key",
		},
		{
			Name: "ts.get", Arity: -2, Since: "1.0.0", Flags: reads | fast,
			Keys:       source,
			Summary:    "Returns the newest sample.",
			Complexity: constant,
			Syntax:     "key:key [LATEST]",
		},
		{
			Name: "ts.info", Arity: -2, Since: "1.0.0", Flags: reads | fast,
			Keys:       source,
			Summary:    "Describes a series.",
			Complexity: constant,
			Syntax:     "key:key [DEBUG]",
		},
		{
			Name: "ts.range", Arity: -4, Since: "1.0.0", Flags: reads,
			Keys:       source,
			Summary:    "Returns or aggregates a range of samples.",
			Complexity: samples,
			Syntax:     "key:key" + timeRange,
		},
		{
			Name: "ts.revrange", Arity: -4, Since: "1.4.0", Flags: reads,
			Keys:       source,
			Summary:    "Returns or aggregates a range of samples, newest first.",
			Complexity: samples,
			Syntax:     "key:key" + timeRange,
		},
		{
			Name: "ts.nrange", Arity: -5, Since: "8.10.0", Flags: reads | command.MovableKeys,
			Keys:       counted,
			Summary:    "Returns several series side by side.",
			Complexity: samples,
			Syntax:     keysRange,
		},
		{
			Name: "ts.nrevrange", Arity: -5, Since: "8.10.0", Flags: reads | command.MovableKeys,
			Keys:       counted,
			Summary:    "Returns several series side by side, newest first.",
			Complexity: samples,
			Syntax:     keysRange,
		},
		{
			Name: "ts.read", Arity: -3, Since: "8.10.0", Flags: reads | command.Blocking,
			Keys:       source,
			Summary:    "Returns the samples from a time on, and may wait for them.",
			Complexity: samples,
			Syntax:     "key:key timestamp:int [BLOCK milliseconds:int least:int] [MAX_COUNT most:int]",
		},
		{
			Name: "ts.mget", Arity: -3, Since: "1.0.0", Flags: reads,
			Summary:    "Returns the newest samples of the series with certain labels.",
			Complexity: matches,
			Syntax:     "[LATEST]" + labelFilters,
		},
		{
			Name: "ts.mrange", Arity: -4, Since: "1.0.0", Flags: reads,
			Summary:    "Returns ranges of the series with certain labels.",
			Complexity: samples,
			Syntax:     labelRange,
		},
		{
			Name: "ts.mrevrange", Arity: -4, Since: "1.4.0", Flags: reads,
			Summary:    "Returns ranges of the series with certain labels, newest first.",
			Complexity: samples,
			Syntax:     labelRange,
		},
		{
			Name: "ts.queryindex", Arity: -2, Since: "1.0.0", Flags: reads,
			Summary:    "Lists the series with certain labels.",
			Complexity: matches,
			Syntax:     "matcher ...",
		},
		{
			Name: "ts.querylabels", Arity: -2, Since: "8.10.0", Flags: reads,
			Summary:    "Lists the names of labels, or the values of one.",
			Complexity: matches,
			Syntax:     "(LABELS | VALUES label) [FILTER matcher ...]",
		},
	}
	for _, row := range all {
		row.Categories = command.CatTimeSeries
		row.Flags |= command.UndeclaredKeys // labels and compaction rules lead to other series
	}
	return all
}
