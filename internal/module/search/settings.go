package config

import "math"

// searchRows are the settings of search, with the names that Redis 8 gives them.
var searchRows = []row{
	{id: SearchTimeout, name: "search-timeout", kind: integer(0, math.MaxInt64), def: "500", flags: Hidden},
	{id: SearchMaxTimeout, name: "search-max-timeout", kind: integer(0, math.MaxInt32), def: "0", flags: Hidden},
	{id: SearchOnOOM, name: "search-on-oom", kind: enum("return", "fail", "ignore"), def: "return", flags: Hidden},
	{id: SearchOnTimeout, name: "search-on-timeout", kind: enum("return", "fail"), def: "return", flags: Hidden},
	{id: SearchDefaultDialect, name: "search-default-dialect", kind: integer(1, 4), def: "1", flags: Hidden},
	{id: SearchDefaultScorer, name: "search-default-scorer", kind: enum("TFIDF", "TFIDF.DOCNORM", "BM25", "BM25STD", "BM25STD.NORM", "BM25STD.TANH", "DISMAX", "DOCSCORE", "HAMMING"), def: "TFIDF", flags: Hidden},
	{id: SearchMaxSearchResults, name: "search-max-search-results", kind: integer(0, math.MaxInt32), def: "1000000", flags: Hidden},
	{id: SearchMaxAggregateResults, name: "search-max-aggregate-results", kind: integer(0, math.MaxInt32), def: "2147483647", flags: Hidden},
	{id: SearchMaxAggregateGroups, name: "search-max-aggregate-groups", kind: integer(0, math.MaxInt32), def: "1000000", flags: Hidden},
	{id: SearchMaxPrefixExpansions, name: "search-max-prefix-expansions", kind: integer(0, math.MaxInt32), def: "250000", flags: Hidden},
	{id: SearchMinPrefix, name: "search-min-prefix", kind: integer(0, math.MaxInt32), def: "2", flags: Hidden},
	{id: SearchMinStemLen, name: "search-min-stem-len", kind: integer(0, math.MaxInt32), def: "4", flags: Hidden},
	{id: SearchMinPhoneticTermLen, name: "search-min-phonetic-term-len", kind: integer(0, math.MaxInt32), def: "3", flags: Hidden},
	{id: SearchMultiTextSlop, name: "search-multi-text-slop", kind: integer(0, math.MaxInt32), def: "100", flags: Hidden | Immutable},
	{id: SearchCursorMaxIdle, name: "search-cursor-max-idle", kind: integer(0, math.MaxInt32), def: "300000", flags: Hidden},
	{id: SearchIndexCursorLimit, name: "search-index-cursor-limit", kind: integer(0, math.MaxInt32), def: "128", flags: Hidden},
	{id: SearchBM25StdTanhFactor, name: "search-bm25std-tanh-factor", kind: integer(1, 10000), def: "4", flags: Hidden},
	{id: SearchIndexing, name: "search-indexing", kind: boolKind{}, def: "yes", flags: Hidden | Immutable},
	{id: SearchSaveContent, name: "search-save-content", kind: boolKind{}, def: "yes", flags: Hidden},

	// These tune parts of Redis Search that Sigrun does not have.
	{id: SearchWorkers, name: "search-workers", kind: integer(0, math.MaxInt32), def: "0", flags: Hidden},
	{id: SearchMinOperationWorkers, name: "search-min-operation-workers", kind: integer(0, math.MaxInt32), def: "4", flags: Hidden},
	{id: SearchThreads, name: "search-threads", kind: integer(0, math.MaxInt32), def: "20", flags: Hidden | Immutable},
	{id: SearchTieredHNSWBufferLimit, name: "search-tiered-hnsw-buffer-limit", kind: integer(0, math.MaxInt32), def: "1024", flags: Hidden | Immutable},
	{id: SearchVSSMaxResize, name: "search-vss-max-resize", kind: integer(0, math.MaxInt32), def: "0", flags: Hidden},
	{id: SearchUnionIteratorHeap, name: "search-union-iterator-heap", kind: integer(0, math.MaxInt32), def: "20", flags: Hidden},
	{id: SearchMaxDoctablesize, name: "search-max-doctablesize", kind: integer(0, math.MaxInt32), def: "1000000", flags: Hidden | Immutable},
	{id: SearchGCScanSize, name: "search-gc-scan-size", kind: integer(0, math.MaxInt32), def: "100", flags: Hidden},
	{id: SearchForkGCRunInterval, name: "search-fork-gc-run-interval", kind: integer(0, math.MaxInt32), def: "30", flags: Hidden},
	{id: SearchForkGCCleanThreshold, name: "search-fork-gc-clean-threshold", kind: integer(0, math.MaxInt32), def: "100", flags: Hidden},
	{id: SearchForkGCRetryInterval, name: "search-fork-gc-retry-interval", kind: integer(0, math.MaxInt32), def: "5", flags: Hidden},
	{id: SearchForkGCSleepBeforeExit, name: "search-fork-gc-sleep-before-exit", kind: integer(0, math.MaxInt32), def: "0", flags: Hidden},
	{id: SearchNoGC, name: "search-no-gc", kind: boolKind{}, def: "no", flags: Hidden | Immutable},
	{id: SearchNoMemPools, name: "search-no-mem-pools", kind: boolKind{}, def: "no", flags: Hidden | Immutable},
	{id: SearchBGIndexSleepGap, name: "search-bg-index-sleep-gap", kind: integer(0, math.MaxInt32), def: "100", flags: Hidden | Immutable},
	{id: SearchPartialIndexedDocs, name: "search-partial-indexed-docs", kind: boolKind{}, def: "no", flags: Hidden | Immutable},
	{id: SearchRawDocidEncoding, name: "search-raw-docid-encoding", kind: boolKind{}, def: "no", flags: Hidden | Immutable},
	{id: SearchEnableUnstableFeatures, name: "search-enable-unstable-features", kind: boolKind{}, def: "no", flags: Hidden},
}
