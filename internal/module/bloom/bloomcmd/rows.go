package bloomcmd

import "sigrun/internal/command"

// In the complexities, k is the number of hash functions, tables or top-k items, i the number of evictions, and n the
// size of the input.

const (
	reads = command.ReadOnly
	adds  = command.Write | command.DenyOOM
)

// Most commands have one key, with the rights that command.OnFirstKey gives it. These are the others.
var (
	// A write command whose reply reveals stored data also needs read permission.
	revealingKey = command.KeyAt(1, command.KeyRW|command.KeyUpdate|command.KeyAccess)

	// A merge takes the destination key, the number of sources, and the source keys.
	mergeKeys = []command.KeySpec{
		command.KeyAt(1, command.KeyRW|command.KeyUpdate)[0],
		{
			Flags:  command.KeyRO | command.KeyAccess,
			Search: command.SearchIndex, Pos: 2,
			Find: command.FindKeyNum, FirstKey: 1, Step: 1,
		},
	}
)

// inCategory gives rows their ACL category, and the usual key to those that state none.
func inCategory(category command.Category, rows []*command.Spec) []*command.Spec {
	for _, row := range rows {
		row.Categories = category
		if row.Keys == nil {
			command.OnFirstKey(row)
		}
	}
	return rows
}

var bloomRows = inCategory(command.CatBloom, []*command.Spec{
	{
		Name: "bf.add", Since: "1.0.0", Flags: adds, Parts: command.OnePart,
		Summary:    "Adds an item to a Bloom filter, and creates the filter if needed.",
		Complexity: "O(k)",
		Syntax:     "key:key item",
	},
	{
		Name: "bf.card", Since: "2.4.4", Flags: reads | command.Fast,
		Summary:    "Returns the number of items in a Bloom filter.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "bf.debug", Since: "1.0.0", Flags: reads,
		Summary:    "Describes each layer of a Bloom filter.",
		Complexity: "O(k)",
		Syntax:     "key:key",
	},
	{
		Name: "bf.exists", Since: "1.0.0", Flags: reads | command.Fast,
		Summary:    "Tells whether a Bloom filter may have an item.",
		Complexity: "O(k)",
		Syntax:     "key:key item",
	},
	{
		Name: "bf.info", Since: "1.0.0", Flags: reads | command.Fast,
		Summary:    "Describes a Bloom filter.",
		Complexity: "O(1)",
		Syntax: "key:key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION | " +
			"ERROR | TIGHTENING | MAXSCALEDCAPACITY | DEBUG]",
	},
	{
		Name: "bf.insert", Since: "1.0.0", Flags: adds, Parts: command.NamedParts,
		Summary:    "Adds items to a Bloom filter, with options for a new filter.",
		Complexity: "O(k * n)",
		Syntax: "key:key [CAPACITY capacity:int] [ERROR rate:double] [EXPANSION factor:int] [NOCREATE] [NONSCALING] " +
			"[TIGHTENING ratio:double] [SEED bytes] [VALIDATESCALETO total:int] ITEMS item ...",
	},
	{
		Name: "bf.load", Since: "1.0.0", Flags: adds,
		Summary:    "Creates a Bloom filter from the form that valkey-bloom writes to an AOF.",
		Complexity: "O(n)",
		Syntax:     "key:key dump",
	},
	{
		Name: "bf.loadchunk", Since: "1.0.0", Flags: adds,
		Summary:    "Restores a chunk of a Bloom filter.",
		Complexity: "O(n)",
		Syntax:     "key:key iterator:int data",
	},
	{
		Name: "bf.madd", Since: "1.0.0", Flags: adds, Parts: command.NamedParts,
		Summary:    "Adds items to a Bloom filter, and creates the filter if needed.",
		Complexity: "O(k * n)",
		Syntax:     "key:key item ...",
	},
	{
		Name: "bf.mexists", Since: "1.0.0", Flags: reads | command.Fast,
		Summary:    "Tells for each item whether a Bloom filter may have it.",
		Complexity: "O(k * n)",
		Syntax:     "key:key item ...",
	},
	{
		Name: "bf.reserve", Since: "1.0.0", Flags: adds | command.Fast,
		Summary:    "Creates a Bloom filter.",
		Complexity: "O(1)",
		Syntax:     "key:key error_rate:double capacity:int [EXPANSION factor:int] [NONSCALING]",
	},
	{
		Name: "bf.scandump", Since: "1.0.0", Flags: reads,
		Summary:    "Returns the next chunk of a Bloom filter.",
		Complexity: "O(n)",
		Syntax:     "key:key iterator:int",
	},
})

var cuckooRows = inCategory(command.CatCuckoo, []*command.Spec{
	{
		Name: "cf.add", Since: "1.0.0", Flags: adds, Parts: command.OnePart,
		Summary:    "Adds an item to a cuckoo filter, and creates the filter if needed.",
		Complexity: "O(k + i)",
		Syntax:     "key:key item",
	},
	{
		Name: "cf.addnx", Since: "1.0.0", Flags: adds, Parts: command.OnePart,
		Summary:    "Adds an item unless a cuckoo filter seems to have it.",
		Complexity: "O(k + i)",
		Syntax:     "key:key item",
	},
	{
		Name: "cf.compact", Since: "2.0.0", Flags: command.Write,
		Summary:    "Frees the tables that a cuckoo filter no longer needs.",
		Complexity: "O(n)",
		Syntax:     "key:key",
	},
	{
		Name: "cf.count", Since: "1.0.0", Flags: reads | command.Fast,
		Summary:    "Estimates how often an item is in a cuckoo filter.",
		Complexity: "O(k)",
		Syntax:     "key:key item",
	},
	{
		Name: "cf.debug", Since: "1.0.0", Flags: reads,
		Summary:    "Describes a cuckoo filter in one line.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "cf.del", Since: "1.0.0", Flags: command.Write | command.Fast, Parts: command.AllParts,
		Summary:    "Removes an item from a cuckoo filter once.",
		Complexity: "O(k)",
		Syntax:     "key:key item",
	},
	{
		Name: "cf.exists", Since: "1.0.0", Flags: reads | command.Fast,
		Summary:    "Tells whether a cuckoo filter may have an item.",
		Complexity: "O(k)",
		Syntax:     "key:key item",
	},
	{
		Name: "cf.info", Since: "1.0.0", Flags: reads | command.Fast,
		Summary:    "Describes a cuckoo filter.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "cf.insert", Since: "1.0.0", Flags: adds, Parts: command.NamedParts,
		Summary:    "Adds items to a cuckoo filter.",
		Complexity: "O(n * (k + i))",
		Syntax:     "key:key [CAPACITY capacity:int] [NOCREATE] ITEMS item ...",
	},
	{
		Name: "cf.insertnx", Since: "1.0.0", Flags: adds, Parts: command.NamedParts,
		Summary:    "Adds the items that a cuckoo filter does not seem to have.",
		Complexity: "O(n * (k + i))",
		Syntax:     "key:key [CAPACITY capacity:int] [NOCREATE] ITEMS item ...",
	},
	{
		Name: "cf.loadchunk", Since: "1.0.0", Flags: adds,
		Summary:    "Restores a chunk of a cuckoo filter.",
		Complexity: "O(n)",
		Syntax:     "key:key iterator:int data",
	},
	{
		Name: "cf.mexists", Since: "1.0.0", Flags: reads | command.Fast,
		Summary:    "Tells for each item whether a cuckoo filter may have it.",
		Complexity: "O(k * n)",
		Syntax:     "key:key item ...",
	},
	{
		Name: "cf.reserve", Since: "1.0.0", Flags: adds | command.Fast,
		Summary:    "Creates a cuckoo filter.",
		Complexity: "O(1)",
		Syntax:     "key:key capacity:int [BUCKETSIZE slots:int] [MAXITERATIONS count:int] [EXPANSION factor:int]",
	},
	{
		Name: "cf.scandump", Since: "1.0.0", Flags: reads,
		Summary:    "Returns the next chunk of a cuckoo filter.",
		Complexity: "O(n)",
		Syntax:     "key:key iterator:int",
	},
})

var countMinRows = inCategory(command.CatCMS, []*command.Spec{
	{
		Name: "cms.info", Since: "2.0.0", Flags: reads | command.Fast,
		Summary:    "Describes a count-min sketch.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "cms.initbydim", Arity: -4, Since: "2.0.0", Flags: adds | command.Fast,
		Summary:    "Creates a count-min sketch of a given size.",
		Complexity: "O(1)",
		Syntax:     "key:key width:int depth:int",
	},
	{
		Name: "cms.initbyprob", Arity: -4, Since: "2.0.0", Flags: adds | command.Fast,
		Summary:    "Creates a count-min sketch of a given accuracy.",
		Complexity: "O(1)",
		Syntax:     "key:key error:double probability:double",
	},
	{
		Name: "cms.query", Since: "2.0.0", Flags: reads,
		Summary:    "Estimates the counts of items.",
		Complexity: "O(n)",
		Syntax:     "key:key item ...",
	},
	{
		Name: "cms.incrby", Since: "2.0.0", Flags: adds, Keys: revealingKey, Parts: command.NamedParts,
		Summary:    "Raises the counts of items.",
		Complexity: "O(n)",
		Syntax:     "key:key (item increment:int) ...",
	},
	{
		Name: "cms.merge", Since: "2.0.0", Flags: adds | command.MovableKeys, Keys: mergeKeys,
		Summary:    "Stores the weighted sum of count-min sketches.",
		Complexity: "O(n)",
		Syntax:     "destination:key numkeys:int source:key2 ... [WEIGHTS weight:int ...]",
	},
})

var topKRows = inCategory(command.CatTopK, []*command.Spec{
	{
		Name: "topk.count", Since: "2.0.0", Flags: reads,
		Summary:    "Estimates the counts of items.",
		Complexity: "O(n)",
		Syntax:     "key:key item ...",
	},
	{
		Name: "topk.info", Since: "2.0.0", Flags: reads | command.Fast,
		Summary:    "Describes a top-k list.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "topk.list", Since: "2.0.0", Flags: reads,
		Summary:    "Returns the most frequent items.",
		Complexity: "O(k*log(k))",
		Syntax:     "key:key [WITHCOUNT]",
	},
	{
		Name: "topk.query", Since: "2.0.0", Flags: reads,
		Summary:    "Tells for each item whether it is among the top k.",
		Complexity: "O(n)",
		Syntax:     "key:key item ...",
	},
	{
		Name: "topk.reserve", Since: "2.0.0", Flags: adds | command.Fast,
		Summary:    "Creates a top-k list.",
		Complexity: "O(1)",
		Syntax:     "key:key topk:int [width:int depth:int decay:double]",
	},
	{
		Name: "topk.add", Since: "2.0.0", Flags: adds, Keys: revealingKey, Parts: command.NamedParts,
		Summary:    "Counts items, and returns those that leave the top k.",
		Complexity: "O(n * k)",
		Syntax:     "key:key item ...",
	},
	{
		Name: "topk.incrby", Since: "2.0.0", Flags: adds, Keys: revealingKey, Parts: command.NamedParts,
		Summary:    "Raises the counts of items, and returns those that leave the top k.",
		Complexity: "O(n * k * incr)",
		Syntax:     "key:key (item increment:int) ...",
	},
})

var digestRows = inCategory(command.CatTDigest, []*command.Spec{
	{
		Name: "tdigest.add", Since: "2.4.0", Flags: adds,
		Summary:    "Adds values to a t-digest.",
		Complexity: "O(n)",
		Syntax:     "key:key value:double ...",
	},
	{
		Name: "tdigest.byrank", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Estimates the values at ranks, counted from the smallest.",
		Complexity: "O(n)",
		Syntax:     "key:key rank:int ...",
	},
	{
		Name: "tdigest.byrevrank", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Estimates the values at ranks, counted from the largest.",
		Complexity: "O(n)",
		Syntax:     "key:key rank:int ...",
	},
	{
		Name: "tdigest.cdf", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Estimates the share of a t-digest below each value.",
		Complexity: "O(1)",
		Syntax:     "key:key value:double ...",
	},
	{
		Name: "tdigest.create", Since: "2.4.0", Flags: adds | command.Fast,
		Summary:    "Creates a t-digest.",
		Complexity: "O(1)",
		Syntax:     "key:key [COMPRESSION level:int]",
	},
	{
		Name: "tdigest.info", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Describes a t-digest.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "tdigest.max", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Returns the largest value.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "tdigest.min", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Returns the smallest value.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "tdigest.quantile", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Estimates the values at quantiles.",
		Complexity: "O(n)",
		Syntax:     "key:key quantile:double ...",
	},
	{
		Name: "tdigest.rank", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Estimates the ranks of values, counted from the smallest.",
		Complexity: "O(n)",
		Syntax:     "key:key value:double ...",
	},
	{
		Name: "tdigest.reset", Since: "2.4.0", Flags: adds | command.Fast,
		Summary:    "Empties a t-digest.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "tdigest.revrank", Since: "2.4.0", Flags: reads | command.Fast,
		Summary:    "Estimates the ranks of values, counted from the largest.",
		Complexity: "O(n)",
		Syntax:     "key:key value:double ...",
	},
	{
		Name: "tdigest.trimmed_mean", Since: "2.4.0", Flags: reads,
		Summary:    "Estimates the mean of the values between two quantiles.",
		Complexity: "O(n)",
		Syntax:     "key:key low:double high:double",
	},
	{
		Name: "tdigest.merge", Since: "2.4.0", Flags: adds | command.MovableKeys, Keys: mergeKeys,
		Summary:    "Combines t-digests.",
		Complexity: "O(n)",
		Syntax:     "destination:key numkeys:int source:key2 ... [COMPRESSION level:int] [OVERRIDE]",
	},
})
