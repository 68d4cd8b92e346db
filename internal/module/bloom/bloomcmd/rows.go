package modulerows

import (
	"slices"

	"sigrun/internal/command"
)

// Sketches returns the commands of the module bf. In their complexities, k is the number of hash
// functions, tables or leaders, i the number of evictions, and n the size of the input.
func Sketches() []*command.Spec {
	return slices.Concat(bloomRows(), cuckooRows(), countMinRows(), topKRows(), digestRows())
}

// merging adds the sources to a command whose arguments begin with destination and numkeys.
func merging(s *command.Spec) *command.Spec {
	s.Flags |= command.MovableKeys
	s.Args[2].KeySpec = 2
	s.Keys = append(onKey(s)[0].Keys, command.KeySpec{
		Flags: command.KeyRO | command.KeyAccess, Search: command.SearchIndex, Pos: 2, Find: command.FindKeyNum, FirstKey: 1, Step: 1,
	})
	return s
}

// revealing marks a writer whose reply has stored data, so it needs the right to read too.
func revealing(s *command.Spec) *command.Spec {
	onKey(s)[0].Keys[0].Flags |= command.KeyAccess
	return s
}

func bloomRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatBloom
	return onKey(
		row("bf.add", "1.0.0", adds, category, "O(k)", "Adds an item to a Bloom filter, and creates the filter if needed.", "key:key item"),
		row("bf.card", "2.4.4", reads|command.Fast, category, "O(1)", "Returns the number of items in a Bloom filter.", "key:key"),
		row("bf.debug", "1.0.0", reads, category, "O(k)", "Describes each layer of a Bloom filter.", "key:key"),
		row("bf.exists", "1.0.0", reads|command.Fast, category, "O(k)", "Tells whether a Bloom filter may have an item.", "key:key item"),
		row("bf.info", "1.0.0", reads|command.Fast, category, "O(1)", "Describes a Bloom filter.",
			"key:key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION | ERROR | TIGHTENING | MAXSCALEDCAPACITY | DEBUG]"),
		row("bf.insert", "1.0.0", adds, category, "O(k * n)", "Adds items to a Bloom filter, with options for a new filter.",
			"key:key [CAPACITY capacity:int] [ERROR rate:double] [EXPANSION factor:int] [NOCREATE] [NONSCALING] "+
				"[TIGHTENING ratio:double] [SEED bytes] [VALIDATESCALETO total:int] ITEMS item ..."),
		row("bf.load", "1.0.0", adds, category, "O(n)", "Creates a Bloom filter from the form that valkey-bloom writes to an AOF.", "key:key dump"),
		row("bf.loadchunk", "1.0.0", adds, category, "O(n)", "Restores a chunk of a Bloom filter.", "key:key iterator:int data"),
		row("bf.madd", "1.0.0", adds, category, "O(k * n)", "Adds items to a Bloom filter, and creates the filter if needed.", "key:key item ..."),
		row("bf.mexists", "1.0.0", reads|command.Fast, category, "O(k * n)", "Tells for each item whether a Bloom filter may have it.",
			"key:key item ..."),
		row("bf.reserve", "1.0.0", adds|command.Fast, category, "O(1)", "Creates a Bloom filter.",
			"key:key error_rate:double capacity:int [EXPANSION factor:int] [NONSCALING]"),
		row("bf.scandump", "1.0.0", reads, category, "O(n)", "Returns the next chunk of a Bloom filter.", "key:key iterator:int"),
	)
}

func cuckooRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatCuckoo
	return onKey(
		row("cf.add", "1.0.0", adds, category, "O(k + i)", "Adds an item to a cuckoo filter, and creates the filter if needed.", "key:key item"),
		row("cf.addnx", "1.0.0", adds, category, "O(k + i)", "Adds an item unless a cuckoo filter seems to have it.", "key:key item"),
		row("cf.compact", "2.0.0", command.Write, category, "O(n)", "Frees the tables that a cuckoo filter no longer needs.", "key:key"),
		row("cf.count", "1.0.0", reads|command.Fast, category, "O(k)", "Estimates how often an item is in a cuckoo filter.", "key:key item"),
		row("cf.debug", "1.0.0", reads, category, "O(1)", "Describes a cuckoo filter in one line.", "key:key"),
		row("cf.del", "1.0.0", command.Write|command.Fast, category, "O(k)", "Removes an item from a cuckoo filter once.", "key:key item"),
		row("cf.exists", "1.0.0", reads|command.Fast, category, "O(k)", "Tells whether a cuckoo filter may have an item.", "key:key item"),
		row("cf.info", "1.0.0", reads|command.Fast, category, "O(1)", "Describes a cuckoo filter.", "key:key"),
		row("cf.insert", "1.0.0", adds, category, "O(n * (k + i))", "Adds items to a cuckoo filter.",
			"key:key [CAPACITY capacity:int] [NOCREATE] ITEMS item ..."),
		row("cf.insertnx", "1.0.0", adds, category, "O(n * (k + i))", "Adds the items that a cuckoo filter does not seem to have.",
			"key:key [CAPACITY capacity:int] [NOCREATE] ITEMS item ..."),
		row("cf.loadchunk", "1.0.0", adds, category, "O(n)", "Restores a chunk of a cuckoo filter.", "key:key iterator:int data"),
		row("cf.mexists", "1.0.0", reads|command.Fast, category, "O(k * n)", "Tells for each item whether a cuckoo filter may have it.",
			"key:key item ..."),
		row("cf.reserve", "1.0.0", adds|command.Fast, category, "O(1)", "Creates a cuckoo filter.",
			"key:key capacity:int [BUCKETSIZE slots:int] [MAXITERATIONS count:int] [EXPANSION factor:int]"),
		row("cf.scandump", "1.0.0", reads, category, "O(n)", "Returns the next chunk of a cuckoo filter.", "key:key iterator:int"),
	)
}

func countMinRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatCMS
	plain := onKey(
		row("cms.info", "2.0.0", reads|command.Fast, category, "O(1)", "Describes a count-min sketch.", "key:key"),
		row("cms.initbydim", "2.0.0", adds|command.Fast, category, "O(1)", "Creates a count-min sketch of a given size.", "key:key width:int depth:int"),
		row("cms.initbyprob", "2.0.0", adds|command.Fast, category, "O(1)", "Creates a count-min sketch of a given accuracy.",
			"key:key error:double probability:double"),
		row("cms.query", "2.0.0", reads, category, "O(n)", "Estimates the counts of items.", "key:key item ..."),
	)
	return append(plain,
		revealing(row("cms.incrby", "2.0.0", adds, category, "O(n)", "Raises the counts of items.", "key:key (item increment:int) ...")),
		merging(row("cms.merge", "2.0.0", adds, category, "O(n)", "Stores the weighted sum of count-min sketches.",
			"destination:key numkeys:int source:key ... [WEIGHTS weight:int ...]")),
	)
}

func topKRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatTopK
	plain := onKey(
		row("topk.count", "2.0.0", reads, category, "O(n)", "Estimates the counts of items.", "key:key item ..."),
		row("topk.info", "2.0.0", reads|command.Fast, category, "O(1)", "Describes a top-k list.", "key:key"),
		row("topk.list", "2.0.0", reads, category, "O(k*log(k))", "Returns the most frequent items.", "key:key [WITHCOUNT]"),
		row("topk.query", "2.0.0", reads, category, "O(n)", "Tells for each item whether it is among the top k.", "key:key item ..."),
		row("topk.reserve", "2.0.0", adds|command.Fast, category, "O(1)", "Creates a top-k list.",
			"key:key topk:int [width:int depth:int decay:double]"),
	)
	return append(plain,
		revealing(row("topk.add", "2.0.0", adds, category, "O(n * k)", "Counts items, and returns those that leave the top k.", "key:key item ...")),
		revealing(row("topk.incrby", "2.0.0", adds, category, "O(n * k * incr)", "Raises the counts of items, and returns those that leave the top k.",
			"key:key (item increment:int) ...")),
	)
}

func digestRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatTDigest
	plain := onKey(
		row("tdigest.add", "2.4.0", adds, category, "O(n)", "Adds values to a t-digest.", "key:key value:double ..."),
		row("tdigest.byrank", "2.4.0", reads|command.Fast, category, "O(n)", "Estimates the values at ranks, counted from the smallest.",
			"key:key rank:int ..."),
		row("tdigest.byrevrank", "2.4.0", reads|command.Fast, category, "O(n)", "Estimates the values at ranks, counted from the largest.",
			"key:key rank:int ..."),
		row("tdigest.cdf", "2.4.0", reads|command.Fast, category, "O(1)", "Estimates the share of a t-digest below each value.",
			"key:key value:double ..."),
		row("tdigest.create", "2.4.0", adds|command.Fast, category, "O(1)", "Creates a t-digest.", "key:key [COMPRESSION level:int]"),
		row("tdigest.info", "2.4.0", reads|command.Fast, category, "O(1)", "Describes a t-digest.", "key:key"),
		row("tdigest.max", "2.4.0", reads|command.Fast, category, "O(1)", "Returns the largest value.", "key:key"),
		row("tdigest.min", "2.4.0", reads|command.Fast, category, "O(1)", "Returns the smallest value.", "key:key"),
		row("tdigest.quantile", "2.4.0", reads|command.Fast, category, "O(n)", "Estimates the values at quantiles.", "key:key quantile:double ..."),
		row("tdigest.rank", "2.4.0", reads|command.Fast, category, "O(n)", "Estimates the ranks of values, counted from the smallest.",
			"key:key value:double ..."),
		row("tdigest.reset", "2.4.0", adds|command.Fast, category, "O(1)", "Empties a t-digest.", "key:key"),
		row("tdigest.revrank", "2.4.0", reads|command.Fast, category, "O(n)", "Estimates the ranks of values, counted from the largest.",
			"key:key value:double ..."),
		row("tdigest.trimmed_mean", "2.4.0", reads, category, "O(n)", "Estimates the mean of the values between two quantiles.",
			"key:key low:double high:double"),
	)
	return append(plain,
		merging(row("tdigest.merge", "2.4.0", adds, category, "O(n)", "Combines t-digests.",
			"destination:key numkeys:int source:key ... [COMPRESSION level:int] [OVERRIDE]")),
	)
}
