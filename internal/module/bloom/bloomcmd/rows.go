package bloomcmd

import (
	"slices"

	"sigrun/internal/command"
)

// rows returns the commands of the module bf. In their complexities, k is the number of hash
// functions, tables or leaders, i the number of evictions, and n the size of the input.
func rows() []*command.Spec {
	return slices.Concat(bloomRows(), cuckooRows(), countMinRows(), topKRows(), digestRows())
}

// merging adds the sources to a command whose arguments begin with destination and numkeys.
func merging(s *command.Spec) *command.Spec {
	s.Flags |= command.MovableKeys
	s.Keys = append(command.OnFirstKey(s)[0].Keys, command.KeySpec{
		Flags: command.KeyRO | command.KeyAccess, Search: command.SearchIndex, Pos: 2, Find: command.FindKeyNum, FirstKey: 1, Step: 1,
	})
	return s
}

// revealing marks a writer whose reply has stored data, so it needs the right to read too.
func revealing(s *command.Spec) *command.Spec {
	command.OnFirstKey(s)[0].Keys[0].Flags |= command.KeyAccess
	return s
}

func bloomRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatBloom
	return command.OnFirstKey(
		&command.Spec{
			Name: "bf.add", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Adds an item to a Bloom filter, and creates the filter if needed.",
			Complexity: "O(k)",
			Syntax:     "key:key item",
		},
		&command.Spec{
			Name: "bf.card", Since: "2.4.4", Flags: reads | command.Fast, Categories: category,
			Summary:    "Returns the number of items in a Bloom filter.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "bf.debug", Since: "1.0.0", Flags: reads, Categories: category,
			Summary:    "Describes each layer of a Bloom filter.",
			Complexity: "O(k)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "bf.exists", Since: "1.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Tells whether a Bloom filter may have an item.",
			Complexity: "O(k)",
			Syntax:     "key:key item",
		},
		&command.Spec{
			Name: "bf.info", Since: "1.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Describes a Bloom filter.",
			Complexity: "O(1)",
			Syntax:     "key:key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION | ERROR | TIGHTENING | MAXSCALEDCAPACITY | DEBUG]",
		},
		&command.Spec{
			Name: "bf.insert", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Adds items to a Bloom filter, with options for a new filter.",
			Complexity: "O(k * n)",
			Syntax: "key:key [CAPACITY capacity:int] [ERROR rate:double] [EXPANSION factor:int] [NOCREATE] [NONSCALING] " +
				"[TIGHTENING ratio:double] [SEED bytes] [VALIDATESCALETO total:int] ITEMS item ...",
		},
		&command.Spec{
			Name: "bf.load", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Creates a Bloom filter from the form that valkey-bloom writes to an AOF.",
			Complexity: "O(n)",
			Syntax:     "key:key dump",
		},
		&command.Spec{
			Name: "bf.loadchunk", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Restores a chunk of a Bloom filter.",
			Complexity: "O(n)",
			Syntax:     "key:key iterator:int data",
		},
		&command.Spec{
			Name: "bf.madd", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Adds items to a Bloom filter, and creates the filter if needed.",
			Complexity: "O(k * n)",
			Syntax:     "key:key item ...",
		},
		&command.Spec{
			Name: "bf.mexists", Since: "1.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Tells for each item whether a Bloom filter may have it.",
			Complexity: "O(k * n)",
			Syntax:     "key:key item ...",
		},
		&command.Spec{
			Name: "bf.reserve", Since: "1.0.0", Flags: adds | command.Fast, Categories: category,
			Summary:    "Creates a Bloom filter.",
			Complexity: "O(1)",
			Syntax:     "key:key error_rate:double capacity:int [EXPANSION factor:int] [NONSCALING]",
		},
		&command.Spec{
			Name: "bf.scandump", Since: "1.0.0", Flags: reads, Categories: category,
			Summary:    "Returns the next chunk of a Bloom filter.",
			Complexity: "O(n)",
			Syntax:     "key:key iterator:int",
		},
	)
}

func cuckooRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatCuckoo
	return command.OnFirstKey(
		&command.Spec{
			Name: "cf.add", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Adds an item to a cuckoo filter, and creates the filter if needed.",
			Complexity: "O(k + i)",
			Syntax:     "key:key item",
		},
		&command.Spec{
			Name: "cf.addnx", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Adds an item unless a cuckoo filter seems to have it.",
			Complexity: "O(k + i)",
			Syntax:     "key:key item",
		},
		&command.Spec{
			Name: "cf.compact", Since: "2.0.0", Flags: command.Write, Categories: category,
			Summary:    "Frees the tables that a cuckoo filter no longer needs.",
			Complexity: "O(n)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "cf.count", Since: "1.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Estimates how often an item is in a cuckoo filter.",
			Complexity: "O(k)",
			Syntax:     "key:key item",
		},
		&command.Spec{
			Name: "cf.debug", Since: "1.0.0", Flags: reads, Categories: category,
			Summary:    "Describes a cuckoo filter in one line.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "cf.del", Since: "1.0.0", Flags: command.Write | command.Fast, Categories: category,
			Summary:    "Removes an item from a cuckoo filter once.",
			Complexity: "O(k)",
			Syntax:     "key:key item",
		},
		&command.Spec{
			Name: "cf.exists", Since: "1.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Tells whether a cuckoo filter may have an item.",
			Complexity: "O(k)",
			Syntax:     "key:key item",
		},
		&command.Spec{
			Name: "cf.info", Since: "1.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Describes a cuckoo filter.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "cf.insert", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Adds items to a cuckoo filter.",
			Complexity: "O(n * (k + i))",
			Syntax:     "key:key [CAPACITY capacity:int] [NOCREATE] ITEMS item ...",
		},
		&command.Spec{
			Name: "cf.insertnx", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Adds the items that a cuckoo filter does not seem to have.",
			Complexity: "O(n * (k + i))",
			Syntax:     "key:key [CAPACITY capacity:int] [NOCREATE] ITEMS item ...",
		},
		&command.Spec{
			Name: "cf.loadchunk", Since: "1.0.0", Flags: adds, Categories: category,
			Summary:    "Restores a chunk of a cuckoo filter.",
			Complexity: "O(n)",
			Syntax:     "key:key iterator:int data",
		},
		&command.Spec{
			Name: "cf.mexists", Since: "1.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Tells for each item whether a cuckoo filter may have it.",
			Complexity: "O(k * n)",
			Syntax:     "key:key item ...",
		},
		&command.Spec{
			Name: "cf.reserve", Since: "1.0.0", Flags: adds | command.Fast, Categories: category,
			Summary:    "Creates a cuckoo filter.",
			Complexity: "O(1)",
			Syntax:     "key:key capacity:int [BUCKETSIZE slots:int] [MAXITERATIONS count:int] [EXPANSION factor:int]",
		},
		&command.Spec{
			Name: "cf.scandump", Since: "1.0.0", Flags: reads, Categories: category,
			Summary:    "Returns the next chunk of a cuckoo filter.",
			Complexity: "O(n)",
			Syntax:     "key:key iterator:int",
		},
	)
}

func countMinRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatCMS
	plain := command.OnFirstKey(
		&command.Spec{
			Name: "cms.info", Since: "2.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Describes a count-min sketch.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "cms.initbydim", Since: "2.0.0", Flags: adds | command.Fast, Categories: category,
			Summary:    "Creates a count-min sketch of a given size.",
			Complexity: "O(1)",
			Syntax:     "key:key width:int depth:int",
		},
		&command.Spec{
			Name: "cms.initbyprob", Since: "2.0.0", Flags: adds | command.Fast, Categories: category,
			Summary:    "Creates a count-min sketch of a given accuracy.",
			Complexity: "O(1)",
			Syntax:     "key:key error:double probability:double",
		},
		&command.Spec{
			Name: "cms.query", Since: "2.0.0", Flags: reads, Categories: category,
			Summary:    "Estimates the counts of items.",
			Complexity: "O(n)",
			Syntax:     "key:key item ...",
		},
	)
	return append(plain,
		revealing(&command.Spec{
			Name: "cms.incrby", Since: "2.0.0", Flags: adds, Categories: category,
			Summary:    "Raises the counts of items.",
			Complexity: "O(n)",
			Syntax:     "key:key (item increment:int) ...",
		}),
		merging(&command.Spec{
			Name: "cms.merge", Since: "2.0.0", Flags: adds, Categories: category,
			Summary:    "Stores the weighted sum of count-min sketches.",
			Complexity: "O(n)",
			Syntax:     "destination:key numkeys:int source:key2 ... [WEIGHTS weight:int ...]",
		}),
	)
}

func topKRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatTopK
	plain := command.OnFirstKey(
		&command.Spec{
			Name: "topk.count", Since: "2.0.0", Flags: reads, Categories: category,
			Summary:    "Estimates the counts of items.",
			Complexity: "O(n)",
			Syntax:     "key:key item ...",
		},
		&command.Spec{
			Name: "topk.info", Since: "2.0.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Describes a top-k list.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "topk.list", Since: "2.0.0", Flags: reads, Categories: category,
			Summary:    "Returns the most frequent items.",
			Complexity: "O(k*log(k))",
			Syntax:     "key:key [WITHCOUNT]",
		},
		&command.Spec{
			Name: "topk.query", Since: "2.0.0", Flags: reads, Categories: category,
			Summary:    "Tells for each item whether it is among the top k.",
			Complexity: "O(n)",
			Syntax:     "key:key item ...",
		},
		&command.Spec{
			Name: "topk.reserve", Since: "2.0.0", Flags: adds | command.Fast, Categories: category,
			Summary:    "Creates a top-k list.",
			Complexity: "O(1)",
			Syntax:     "key:key topk:int [width:int depth:int decay:double]",
		},
	)
	return append(plain,
		revealing(&command.Spec{
			Name: "topk.add", Since: "2.0.0", Flags: adds, Categories: category,
			Summary:    "Counts items, and returns those that leave the top k.",
			Complexity: "O(n * k)",
			Syntax:     "key:key item ...",
		}),
		revealing(&command.Spec{
			Name: "topk.incrby", Since: "2.0.0", Flags: adds, Categories: category,
			Summary:    "Raises the counts of items, and returns those that leave the top k.",
			Complexity: "O(n * k * incr)",
			Syntax:     "key:key (item increment:int) ...",
		}),
	)
}

func digestRows() []*command.Spec {
	const reads, adds, category = command.ReadOnly, command.Write | command.DenyOOM, command.CatTDigest
	plain := command.OnFirstKey(
		&command.Spec{
			Name: "tdigest.add", Since: "2.4.0", Flags: adds, Categories: category,
			Summary:    "Adds values to a t-digest.",
			Complexity: "O(n)",
			Syntax:     "key:key value:double ...",
		},
		&command.Spec{
			Name: "tdigest.byrank", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Estimates the values at ranks, counted from the smallest.",
			Complexity: "O(n)",
			Syntax:     "key:key rank:int ...",
		},
		&command.Spec{
			Name: "tdigest.byrevrank", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Estimates the values at ranks, counted from the largest.",
			Complexity: "O(n)",
			Syntax:     "key:key rank:int ...",
		},
		&command.Spec{
			Name: "tdigest.cdf", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Estimates the share of a t-digest below each value.",
			Complexity: "O(1)",
			Syntax:     "key:key value:double ...",
		},
		&command.Spec{
			Name: "tdigest.create", Since: "2.4.0", Flags: adds | command.Fast, Categories: category,
			Summary:    "Creates a t-digest.",
			Complexity: "O(1)",
			Syntax:     "key:key [COMPRESSION level:int]",
		},
		&command.Spec{
			Name: "tdigest.info", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Describes a t-digest.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "tdigest.max", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Returns the largest value.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "tdigest.min", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Returns the smallest value.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "tdigest.quantile", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Estimates the values at quantiles.",
			Complexity: "O(n)",
			Syntax:     "key:key quantile:double ...",
		},
		&command.Spec{
			Name: "tdigest.rank", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Estimates the ranks of values, counted from the smallest.",
			Complexity: "O(n)",
			Syntax:     "key:key value:double ...",
		},
		&command.Spec{
			Name: "tdigest.reset", Since: "2.4.0", Flags: adds | command.Fast, Categories: category,
			Summary:    "Empties a t-digest.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "tdigest.revrank", Since: "2.4.0", Flags: reads | command.Fast, Categories: category,
			Summary:    "Estimates the ranks of values, counted from the largest.",
			Complexity: "O(n)",
			Syntax:     "key:key value:double ...",
		},
		&command.Spec{
			Name: "tdigest.trimmed_mean", Since: "2.4.0", Flags: reads, Categories: category,
			Summary:    "Estimates the mean of the values between two quantiles.",
			Complexity: "O(n)",
			Syntax:     "key:key low:double high:double",
		},
	)
	return append(plain,
		merging(&command.Spec{
			Name: "tdigest.merge", Since: "2.4.0", Flags: adds, Categories: category,
			Summary:    "Combines t-digests.",
			Complexity: "O(n)",
			Syntax:     "destination:key numkeys:int source:key2 ... [COMPRESSION level:int] [OVERRIDE]",
		}),
	)
}
