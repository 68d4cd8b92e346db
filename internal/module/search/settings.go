package search

import (
	"math"

	"sigrun/internal/config"
)

// The settings of search, with the names that Redis 8 gives them.
var (
	SettingTimeout = config.Define(config.Row{
		Name: "search-timeout", Kind: config.Integer(0, math.MaxInt64),
		Default: "500", Flags: config.Hidden,
	})
	SettingMaxTimeout = config.Define(config.Row{
		Name: "search-max-timeout", Kind: config.Integer(0, math.MaxInt32),
		Default: "0", Flags: config.Hidden,
	})
	SettingOnOOM = config.Define(config.Row{
		Name: "search-on-oom", Kind: config.Enum("return", "fail", "ignore"),
		Default: "return", Flags: config.Hidden,
	})
	SettingOnTimeout = config.Define(config.Row{
		Name: "search-on-timeout", Kind: config.Enum("return", "fail"),
		Default: "return", Flags: config.Hidden,
	})
	SettingDefaultDialect = config.Define(config.Row{
		Name: "search-default-dialect", Kind: config.Integer(1, 4),
		Default: "1", Flags: config.Hidden,
	})
	SettingDefaultScorer = config.Define(config.Row{
		Name: "search-default-scorer", Kind: config.Enum("TFIDF", "TFIDF.DOCNORM", "BM25", "BM25STD", "BM25STD.NORM", "BM25STD.TANH", "DISMAX", "DOCSCORE", "HAMMING"),
		Default: "TFIDF", Flags: config.Hidden,
	})
	SettingMaxSearchResults = config.Define(config.Row{
		Name: "search-max-search-results", Kind: config.Integer(0, math.MaxInt32),
		Default: "1000000", Flags: config.Hidden,
	})
	SettingMaxAggregateResults = config.Define(config.Row{
		Name: "search-max-aggregate-results", Kind: config.Integer(0, math.MaxInt32),
		Default: "2147483647", Flags: config.Hidden,
	})
	SettingMaxAggregateGroups = config.Define(config.Row{
		Name: "search-max-aggregate-groups", Kind: config.Integer(0, math.MaxInt32),
		Default: "1000000", Flags: config.Hidden,
	})
	SettingMaxPrefixExpansions = config.Define(config.Row{
		Name: "search-max-prefix-expansions", Kind: config.Integer(0, math.MaxInt32),
		Default: "250000", Flags: config.Hidden,
	})
	SettingMinPrefix = config.Define(config.Row{
		Name: "search-min-prefix", Kind: config.Integer(0, math.MaxInt32),
		Default: "2", Flags: config.Hidden,
	})
	SettingMinStemLen = config.Define(config.Row{
		Name: "search-min-stem-len", Kind: config.Integer(0, math.MaxInt32),
		Default: "4", Flags: config.Hidden,
	})
	SettingMinPhoneticTermLen = config.Define(config.Row{
		Name: "search-min-phonetic-term-len", Kind: config.Integer(0, math.MaxInt32),
		Default: "3", Flags: config.Hidden,
	})
	SettingMultiTextSlop = config.Define(config.Row{
		Name: "search-multi-text-slop", Kind: config.Integer(0, math.MaxInt32),
		Default: "100", Flags: config.Hidden | config.Immutable,
	})
	SettingCursorMaxIdle = config.Define(config.Row{
		Name: "search-cursor-max-idle", Kind: config.Integer(0, math.MaxInt32),
		Default: "300000", Flags: config.Hidden,
	})
	SettingIndexCursorLimit = config.Define(config.Row{
		Name: "search-index-cursor-limit", Kind: config.Integer(0, math.MaxInt32),
		Default: "128", Flags: config.Hidden,
	})
	SettingBM25StdTanhFactor = config.Define(config.Row{
		Name: "search-bm25std-tanh-factor", Kind: config.Integer(1, 10000),
		Default: "4", Flags: config.Hidden,
	})
	SettingIndexing = config.Define(config.Row{
		Name: "search-indexing", Kind: config.YesOrNo,
		Default: "yes", Flags: config.Hidden | config.Immutable,
	})
	SettingSaveContent = config.Define(config.Row{
		Name: "search-save-content", Kind: config.YesOrNo,
		Default: "yes", Flags: config.Hidden,
	})

	// These tune parts of Redis Search that Sigrun does not have.
	_ = config.Define(config.Row{
		Name: "search-workers", Kind: config.Integer(0, math.MaxInt32),
		Default: "0", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-min-operation-workers", Kind: config.Integer(0, math.MaxInt32),
		Default: "4", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-threads", Kind: config.Integer(0, math.MaxInt32),
		Default: "20", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-tiered-hnsw-buffer-limit", Kind: config.Integer(0, math.MaxInt32),
		Default: "1024", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-vss-max-resize", Kind: config.Integer(0, math.MaxInt32),
		Default: "0", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-union-iterator-heap", Kind: config.Integer(0, math.MaxInt32),
		Default: "20", Flags: config.Hidden | config.NoEffect,
	})
	SettingMaxDoctablesize = config.Define(config.Row{
		Name: "search-max-doctablesize", Kind: config.Integer(0, math.MaxInt32),
		Default: "1000000", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	SettingGCScanSize = config.Define(config.Row{
		Name: "search-gc-scan-size", Kind: config.Integer(0, math.MaxInt32),
		Default: "100", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-fork-gc-run-interval", Kind: config.Integer(0, math.MaxInt32),
		Default: "30", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-fork-gc-clean-threshold", Kind: config.Integer(0, math.MaxInt32),
		Default: "100", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-fork-gc-retry-interval", Kind: config.Integer(0, math.MaxInt32),
		Default: "5", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-fork-gc-sleep-before-exit", Kind: config.Integer(0, math.MaxInt32),
		Default: "0", Flags: config.Hidden | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-no-gc", Kind: config.YesOrNo,
		Default: "no", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-no-mem-pools", Kind: config.YesOrNo,
		Default: "no", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-bg-index-sleep-gap", Kind: config.Integer(0, math.MaxInt32),
		Default: "100", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-partial-indexed-docs", Kind: config.YesOrNo,
		Default: "no", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-raw-docid-encoding", Kind: config.YesOrNo,
		Default: "no", Flags: config.Hidden | config.Immutable | config.NoEffect,
	})
	_ = config.Define(config.Row{
		Name: "search-enable-unstable-features", Kind: config.YesOrNo,
		Default: "no", Flags: config.Hidden | config.NoEffect,
	})
)
