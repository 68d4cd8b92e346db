package search

import (
	"math"

	"sigrun/internal/config"
)

// The kinds of most settings.
var (
	number   = config.Integer(0, math.MaxInt32)
	positive = config.Integer(1, math.MaxInt32)
	large    = config.Integer(0, math.MaxInt64)
	results  = config.Integer(0, Unlimited)
	yesOrNo  = config.YesOrNo
)

// Unlimited is the highest limit on results.
const Unlimited = 1 << 31

// define adds a setting. Like those of other servers' modules, it is hidden from CONFIG GET *.
func define(name string, kind config.Kind, value string, flags config.Flags) config.ID {
	row := config.Row{Name: name, Alias: valkeyAliases[name], Kind: kind, Default: value, Flags: config.Hidden | flags}
	return config.Define(row)
}

const (
	mutable   config.Flags = 0
	immutable              = config.Immutable
	noEffect               = config.NoEffect
)

var scorers = config.Enum(
	"TFIDF", "TFIDF.DOCNORM", "BM25", "BM25STD", "BM25STD.NORM", "BM25STD.TANH", "DISMAX", "DOCSCORE", "HAMMING",
)

// The settings of search, with the names that Redis 8 gives them. Times are in milliseconds.
var (
	SettingTimeout    = define("search-timeout", large, "500", mutable)
	SettingMaxTimeout = define("search-max-timeout", number, "0", mutable)
	SettingOnOOM      = define("search-on-oom", config.Enum("return", "fail", "ignore"), "fail", mutable)
	SettingOnTimeout  = define("search-on-timeout", config.Enum("return", "fail", "return-strict"), "fail", mutable)

	SettingDefaultDialect = define("search-default-dialect", config.Integer(1, MaxDialect), "1", mutable)
	SettingDefaultScorer  = define("search-default-scorer", scorers, "BM25STD", mutable)

	SettingMaxSearchResults    = define("search-max-search-results", results, "1000000", mutable)
	SettingMaxAggregateResults = define("search-max-aggregate-results", results, "2147483648", mutable)
	SettingMaxAggregateGroups  = define("search-max-aggregate-groups", positive, "1000000", mutable)
	SettingMaxPrefixExpansions = define("search-max-prefix-expansions", large, "250000", mutable)

	SettingMinPrefix          = define("search-min-prefix", large, "2", mutable)
	SettingMinStemLen         = define("search-min-stem-len", large, "4", mutable)
	SettingMinPhoneticTermLen = define("search-min-phonetic-term-len", large, "3", mutable)
	SettingMultiTextSlop      = define("search-multi-text-slop", config.Integer(0, math.MaxUint32), "100", immutable)

	SettingCursorMaxIdle    = define("search-cursor-max-idle", large, "300000", mutable)
	SettingIndexCursorLimit = define("search-index-cursor-limit", large, "128", mutable)

	SettingBM25StdTanhFactor = define("search-bm25std-tanh-factor", config.Integer(1, 10000), "4", mutable)
	SettingIndexing          = define("search-indexing", yesOrNo, "yes", immutable)
	SettingSaveContent       = define("search-save-content", yesOrNo, "yes", mutable)
	SettingPrintProfileClock = define("search-_print-profile-clock", yesOrNo, "yes", mutable)
)

// These tune parts of Redis Search that Sigrun does not have. INFO shows the two that have a name.
var (
	SettingMaxDoctablesize = define("search-max-doctablesize", large, "1000000", noEffect|immutable)
	SettingGCScanSize      = define("search-gc-scan-size", large, "100", noEffect)

	_ = define("search-workers", large, "0", noEffect)
	_ = define("search-min-operation-workers", large, "4", noEffect)
	_ = define("search-workers-priority-bias-threshold", large, "1", noEffect|immutable)
	_ = define("search-threads", large, "20", noEffect|immutable)
	_ = define("search-io-threads", large, "1", noEffect|immutable)
	_ = define("search-conn-per-shard", large, "0", noEffect)
	_ = define("search-connect-timeout", large, "10000", noEffect)
	_ = define("search-cursor-reply-threshold", large, "1", noEffect)
	_ = define("search-topology-validation-timeout", large, "30000", noEffect)
	_ = define("search-tiered-hnsw-buffer-limit", large, "1024", noEffect|immutable)
	_ = define("search-vss-max-resize", large, "0", noEffect)
	_ = define("search-union-iterator-heap", large, "20", noEffect)
	_ = define("search-fork-gc-run-interval", large, "30", noEffect)
	_ = define("search-fork-gc-clean-threshold", large, "100", noEffect)
	_ = define("search-fork-gc-retry-interval", large, "5", noEffect)
	_ = define("search-fork-gc-sleep-before-exit", large, "0", noEffect)
	_ = define("search-no-gc", yesOrNo, "no", noEffect|immutable)
	_ = define("search-no-mem-pools", yesOrNo, "no", noEffect|immutable)
	_ = define("search-bg-index-sleep-gap", large, "100", noEffect|immutable)
	_ = define("search-bg-index-sleep-duration-us", large, "1", noEffect)
	_ = define("search-indexer-yield-every-ops", large, "1000", noEffect)
	_ = define("search-partial-indexed-docs", yesOrNo, "no", noEffect|immutable)
	_ = define("search-raw-docid-encoding", yesOrNo, "no", noEffect|immutable)
	_ = define("search-enable-unstable-features", yesOrNo, "no", noEffect)
	_ = define("search-_free-resource-on-thread", yesOrNo, "yes", noEffect)
	_ = define("search-_numeric-compress", yesOrNo, "no", noEffect)
	_ = define("search-_numeric-ranges-parents", large, "0", noEffect)
	_ = define("search-_prioritize-intersect-union-children", yesOrNo, "no", noEffect)
)
