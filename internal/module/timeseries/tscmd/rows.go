package modulerows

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

// TimeSeries returns the commands about time series.
func TimeSeries() []*command.Spec {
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
	ts := func(name string, arity int, since string, flags command.Flag, keys []command.KeySpec, complexity, summary, syntax string) *command.Spec {
		s := row("ts."+name, since, flags, command.CatTimeSeries, complexity, summary, syntax)
		s.Arity, s.Keys = arity, keys
		return s
	}
	return []*command.Spec{
		ts("create", -2, "1.0.0", adds|fast, keys(command.KeyRW|command.KeyInsert, 0, 1), constant, "Creates a time series.", "key:key"+newSeries),
		ts("alter", -2, "1.0.0", adds, target, "O(N) in the labels", "Changes the settings or labels of a series.", "key:key"+seriesEdits),
		ts("add", -4, "1.0.0", adds, target, perRule, "Adds a sample, and creates the series if needed.", "key:key timestamp:int value:double [ON_DUPLICATE"+duplicates+newSeries),
		ts("madd", -4, "1.0.0", adds, keys(update, -1, 3), perRule, "Adds samples to existing series.", "(key:key timestamp:int value:double) ..."),
		ts("incrby", -3, "1.0.0", adds, target, perRule, "Adds a sample that is the newest value plus an amount.", increment),
		ts("decrby", -3, "1.0.0", adds, target, perRule, "Adds a sample that is the newest value minus an amount.", increment),
		ts("del", 4, "1.6.0", removes, keys(command.KeyRW|command.KeyDelete, 0, 1), samples, "Deletes the samples in a range of time.", "key:key from:int to:int"),
		ts("createrule", -5, "1.0.0", removes, keys(update|command.KeyAccess, 1, 1), constant, "Makes one series the compaction of another.",
			"source:key destination:key AGGREGATION"+aggregator+" bucket:int [origin:int]"),
		ts("deleterule", 3, "1.0.0", removes|fast, keys(update, 1, 1), constant, "Ends a compaction.", "source:key destination:key"),
		ts("get", -2, "1.0.0", reads|fast, source, constant, "Returns the newest sample.", "key:key [LATEST]"),
		ts("info", -2, "1.0.0", reads|fast, source, constant, "Describes a series.", "key:key [DEBUG]"),
		ts("range", -4, "1.0.0", reads, source, samples, "Returns or aggregates a range of samples.", "key:key"+timeRange),
		ts("revrange", -4, "1.4.0", reads, source, samples, "Returns or aggregates a range of samples, newest first.", "key:key"+timeRange),
		ts("nrange", -5, "8.10.0", reads|command.MovableKeys, counted, samples, "Returns several series side by side.", keysRange),
		ts("nrevrange", -5, "8.10.0", reads|command.MovableKeys, counted, samples, "Returns several series side by side, newest first.", keysRange),
		ts("read", -3, "8.10.0", reads|command.Blocking, source, samples, "Returns the samples from a time on, and may wait for them.",
			"key:key timestamp:int [BLOCK milliseconds:int least:int] [MAX_COUNT most:int]"),
		ts("mget", -3, "1.0.0", reads, nil, matches, "Returns the newest samples of the series with certain labels.", "[LATEST]"+labelFilters),
		ts("mrange", -4, "1.0.0", reads, nil, samples, "Returns ranges of the series with certain labels.", labelRange),
		ts("mrevrange", -4, "1.4.0", reads, nil, samples, "Returns ranges of the series with certain labels, newest first.", labelRange),
		ts("queryindex", -2, "1.0.0", reads, nil, matches, "Lists the series with certain labels.", "matcher ..."),
		ts("querylabels", -2, "8.10.0", reads, nil, matches, "Lists the names of labels, or the values of one.", "(LABELS | VALUES label) [FILTER matcher ...]"),
	}
}
