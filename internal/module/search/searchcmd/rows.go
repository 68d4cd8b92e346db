package searchcmd

import (
	"slices"

	"sigrun/internal/command"
)

// specs returns the command table entries of the module.
func specs() []*command.Spec {
	rows := slices.Concat(indexRows, queryRows, aliasRows, wordRows, clusterRows, replicationRows)
	for _, row := range rows {
		row.Flags |= command.IndexedKeys // an index name is not a key
	}
	return append(rows, suggestionRows...)
}

// Flags and categories that many rows have.
const (
	reads   = command.ReadOnly
	removes = command.Write | command.AllPartitions
	adds    = removes | command.DenyOOM

	dangerous      = command.CatSearch | command.CatDangerous
	administrative = dangerous | command.CatAdmin
)

// Complexities that many rows have.
const (
	constant    = "O(1)"
	perWord     = "O(1) per word"
	inReply     = "O(N) in the size of the reply"
	scans       = "O(N) in the keys, in the background"
	matches     = "O(N) in the matches"
	drops       = "O(1), or O(N) with DD"
	logarithmic = "O(log N) for N strings"
)

// The syntax of the longer commands, and its shared parts.
const (
	schemaFields = `(identifier [AS attribute] (TEXT | TAG | NUMERIC | GEO | GEOSHAPE | VECTOR) [option ...]
		[WITHSUFFIXTRIE] [INDEXEMPTY] [INDEXMISSING] [SORTABLE] [UNF] [NOINDEX]) ...`
	reducer = `(COUNT | COUNT_DISTINCT | COUNT_DISTINCTISH | SUM | MIN | MAX | AVG | STDDEV | QUANTILE | TOLIST |
		FIRST_VALUE | RANDOM_SAMPLE | COLLECT) count:int [argument ...] [FIELDS count:int field ...] [DISTINCT]`
	shardOptions = " [ALLSHARDS | SOMESHARDS] [CONSISTENT | INCONSISTENT]"
	dialect      = " [DIALECT version:int]"
	queryOptions = " [LIMIT offset:int count:int] [TIMEOUT milliseconds:int] [PARAMS count:int (name value) ...]"
	withCursor   = " [WITHCURSOR [COUNT rows:int] [MAXIDLE milliseconds:int]]"
	steps        = ` [LOAD count:int field ...]
		[GROUPBY count:int property ... [REDUCE ` + reducer + ` [AS name]] ...]
		[SORTBY count:int (property [ASC | DESC]) ... [MAX rows:int]]
		[APPLY expression AS name] [FILTER expression]` + queryOptions

	createSyntax = `index [ON (HASH | JSON)] [PREFIX count:int text ...] [FILTER expression]
		[LANGUAGE name] [LANGUAGE_FIELD field] [SCORE weight:double] [SCORE_FIELD field] [PAYLOAD_FIELD field]
		[MAXTEXTFIELDS] [TEMPORARY seconds:int] [NOOFFSETS] [NOHL] [NOFIELDS] [NOFREQS]
		[STOPWORDS count:int [word ...]] [NOSTOPWORDS] [SKIPINITIALSCAN] [INDEXALL (ENABLE | DISABLE)]
		[WITHOFFSETS] [NOSTEM] [MINSTEMSIZE bytes:int] [PUNCTUATION characters] SCHEMA ` + schemaFields

	alterSyntax = "index [SKIPINITIALSCAN] SCHEMA ADD " + schemaFields

	searchSyntax = `index query [NOCONTENT] [VERBATIM] [NOSTOPWORDS]
		[WITHSCORES] [EXPLAINSCORE] [WITHPAYLOADS] [WITHSORTKEYS]
		[FILTER field min:double max:double] [GEOFILTER field lon:double lat:double radius:double (M | KM | MI | FT)]
		[INKEYS count:int name ...] [INFIELDS count:int field ...] [RETURN count:int (identifier [AS name]) ...]
		[SUMMARIZE [FIELDS count:int field ...] [FRAGS count:int] [LEN words:int] [SEPARATOR text]]
		[HIGHLIGHT [FIELDS count:int field ...] [TAGS open close]]
		[SLOP words:int] [INORDER] [LANGUAGE name] [EXPANDER name] [SCORER name] [BM25STD_TANH_FACTOR factor:int]
		[PAYLOAD bytes] [SORTBY field [ASC | DESC]] [LOCALONLY]` + shardOptions + queryOptions + dialect

	aggregateSyntax = `index query [VERBATIM] [ADDSCORES] [SCORER name] [WITHCOUNT | WITHOUTCOUNT]
		[WITHSCORES] [EXPLAINSCORE] [WITHPAYLOADS] [WITHSORTKEYS] [NOCONTENT]` + steps + withCursor + dialect

	hybridSyntax = `index SEARCH query [SCORER name] [YIELD_SCORE_AS name]
		VSIM field vector [KNN count:int K k:int [EF_RUNTIME ef:int] [SHARD_K_RATIO ratio:double]]
		[RANGE count:int RADIUS radius:double [EPSILON epsilon:double]]
		[FILTER [count:int] query [POLICY (ADHOC | BATCHES)] [BATCH_SIZE size:int]] [YIELD_SCORE_AS name]
		[COMBINE (RRF | LINEAR) count:int [CONSTANT k:double] [ALPHA alpha:double] [BETA beta:double] [WINDOW rows:int]]
		[NOSORT] [EXPLAINSCORE]` + steps + withCursor
)

// indexRows define and describe indexes.
var indexRows = []*command.Spec{
	{
		Name: "ft.create", Since: "1.0.0", Flags: adds, Categories: command.CatSearch,
		Summary:    "Creates an index.",
		Complexity: scans,
		Syntax:     createSyntax,
	},
	{
		Name: "ft.alter", Since: "1.0.0", Flags: adds, Categories: command.CatSearch,
		Summary:    "Adds fields to an index.",
		Complexity: scans,
		Syntax:     alterSyntax,
	},
	{
		Name: "ft.dropindex", Since: "2.0.0", Flags: removes, Categories: dangerous,
		Summary:    "Deletes an index, and with DD its documents.",
		Complexity: drops,
		Syntax:     "index [DD]",
	},
	{
		Name: "ft.info", Since: "1.0.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Describes an index.",
		Complexity: constant,
		Syntax:     "index [LOCAL | PRIMARY | CLUSTER]" + shardOptions,
	},
	{
		Name: "ft._list", Since: "2.0.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Lists the indexes of the database.",
		Complexity: inReply,
	},
	{
		Name: "ft._definitions", Since: "1.0.0", Flags: reads | command.AllDBs, Categories: administrative,
		Summary:    "Returns the indexes and dictionaries of all databases as an RDB file.",
		Complexity: inReply,
	},
	{
		Name: "ft.config", Since: "1.0.0", Categories: administrative,
		Flags:      command.AllPartitions | command.SideEffects,
		Summary:    "Reads or changes a setting of search.",
		Complexity: constant,
		Syntax:     "(GET | SET | HELP) option [value]",
		Synonyms: []command.Synonym{
			{Of: "config|get", Arg: 1, Word: "get"},
			{Of: "config|get", Arg: 1, Word: "help"},
			{Of: "config|set", Arg: 1, Word: "set"},
		},
	},
}

// queryRows search an index.
var queryRows = []*command.Spec{
	{
		Name: "ft.search", Since: "1.0.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Returns the documents that match a query.",
		Complexity: matches,
		Syntax:     searchSyntax,
	},
	{
		Name: "ft.aggregate", Since: "1.1.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Groups, transforms and sorts the matches of a query.",
		Complexity: matches,
		Syntax:     aggregateSyntax,
	},
	{
		Name: "ft.hybrid", Since: "8.4.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Combines a text search with a vector search.",
		Complexity: matches,
		Syntax:     hybridSyntax,
	},
	{
		Name: "ft.cursor", Since: "1.1.0", Flags: reads | command.SideEffects, Categories: command.CatSearch,
		Summary:    "Reads from the cursor of a query, or deletes it.",
		Complexity: inReply,
		Syntax:     "(READ | DEL | GC) index cursor:int [COUNT rows:int]",
	},
	{
		Name: "ft.profile", Since: "2.2.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Runs a query and reports the work that it took.",
		Complexity: matches,
		Syntax:     "index (SEARCH | AGGREGATE | HYBRID) [LIMITED] QUERY text [option ...]",
		Synonyms: []command.Synonym{
			{Of: "ft.search", Arg: 2, Word: "search"},
			{Of: "ft.aggregate", Arg: 2, Word: "aggregate"},
			{Of: "ft.hybrid", Arg: 2, Word: "hybrid"},
		},
	},
	{
		Name: "ft.explain", Since: "1.0.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Shows how a query is understood.",
		Complexity: constant,
		Syntax:     "index query" + dialect,
		Synonyms:   []command.Synonym{{Of: "ft.explaincli"}},
	},
	{
		Name: "ft.explaincli", Since: "1.0.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Shows how a query is understood, line by line.",
		Complexity: constant,
		Syntax:     "index query" + dialect,
		Synonyms:   []command.Synonym{{Of: "ft.explain"}},
	},
	{
		Name: "ft.tagvals", Since: "1.0.0", Flags: reads, Categories: dangerous,
		Summary:    "Lists the tags of a field.",
		Complexity: inReply,
		Syntax:     "index field",
	},
}

// aliasRows give indexes further names.
var aliasRows = []*command.Spec{
	{
		Name: "ft.aliasadd", Since: "1.0.0", Flags: adds, Categories: command.CatSearch,
		Summary:    "Gives an index another name.",
		Complexity: constant,
		Syntax:     "alias index",
	},
	{
		Name: "ft.aliasupdate", Since: "1.0.0", Flags: adds, Categories: command.CatSearch,
		Summary:    "Points an alias to an index.",
		Complexity: constant,
		Syntax:     "alias index",
		Synonyms:   []command.Synonym{{Of: "ft.aliasadd"}, {Of: "ft.aliasdel"}},
	},
	{
		Name: "ft.aliasdel", Since: "1.0.0", Flags: removes, Categories: command.CatSearch,
		Summary:    "Removes an alias.",
		Complexity: constant,
		Syntax:     "alias",
	},
	{
		Name: "ft.aliaslist", Since: "8.10.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Lists the aliases of an index.",
		Complexity: inReply,
		Syntax:     "index",
	},
}

// wordRows deal with synonyms, spelling and dictionaries.
var wordRows = []*command.Spec{
	{
		Name: "ft.synupdate", Since: "1.2.0", Flags: adds, Categories: command.CatSearch,
		Summary:    "Adds words to a group of synonyms.",
		Complexity: perWord,
		Syntax:     "index group [SKIPINITIALSCAN] term ...",
	},
	{
		Name: "ft.syndump", Since: "1.2.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Lists the synonyms of an index.",
		Complexity: inReply,
		Syntax:     "index",
	},
	{
		Name: "ft.spellcheck", Since: "1.4.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Suggests corrections for the words of a query.",
		Complexity: "O(N) in the terms of the index",
		Syntax:     "index query [DISTANCE edits:int] [TERMS (INCLUDE | EXCLUDE) dictionary] ..." + dialect,
	},
	{
		Name: "ft.dictadd", Since: "1.4.0", Flags: adds, Categories: command.CatSearch,
		Summary:    "Adds words to a dictionary.",
		Complexity: perWord,
		Syntax:     "dictionary term ...",
	},
	{
		Name: "ft.dictdel", Since: "1.4.0", Flags: removes, Categories: command.CatSearch,
		Summary:    "Removes words from a dictionary.",
		Complexity: perWord,
		Syntax:     "dictionary term ...",
	},
	{
		Name: "ft.dictdump", Since: "1.4.0", Flags: reads, Categories: command.CatSearch,
		Summary:    "Lists the words of a dictionary.",
		Complexity: inReply,
		Syntax:     "dictionary",
	},
}

// clusterRows are what the nodes of a cluster send to each other.
var clusterRows = []*command.Spec{
	{
		Name: "ft._fanout", Since: "1.0.0", Flags: command.NoScript | command.NoMulti, Categories: administrative,
		Summary:    "Lets another node of the cluster ask this one on behalf of a user.",
		Complexity: constant,
		Syntax:     "user [VALKEY]",
	},
	{
		Name: "ft._idle", Since: "1.0.0", Flags: reads | command.Stale, Categories: administrative,
		Summary:    "Tells another node of the cluster how long a temporary index has been idle here.",
		Complexity: constant,
		Syntax:     "index [MARK | RESET]",
	},
	{
		Name: "ft.dropmarked", Since: "1.0.0", Flags: removes, Categories: administrative,
		Summary:    "Lets another node of the cluster drop a temporary index that it has marked.",
		Complexity: "O(N) in the documents",
		Syntax:     "index",
	},
}

// replicationRows are what Redis Search sends to its replicas and writes into its AOF.
var replicationRows = []*command.Spec{
	{
		Name: "ft._createifnx", Since: "1.0.0", Flags: adds | command.ReplayOnly, Categories: command.CatSearch,
		Summary:    "Replicates FT.CREATE.",
		Complexity: scans,
		Syntax:     createSyntax,
	},
	{
		Name: "ft._alterifnx", Since: "1.0.0", Flags: adds | command.ReplayOnly, Categories: command.CatSearch,
		Summary:    "Replicates FT.ALTER.",
		Complexity: scans,
		Syntax:     alterSyntax,
	},
	{
		Name: "ft._dropindexifx", Since: "2.0.0", Flags: removes | command.ReplayOnly, Categories: dangerous,
		Summary:    "Replicates FT.DROPINDEX.",
		Complexity: drops,
		Syntax:     "index [DD]",
	},
	{
		Name: "ft._dropifx", Since: "1.0.0", Flags: removes | command.ReplayOnly, Categories: dangerous,
		Summary:    "Replicates FT.DROP of older servers.",
		Complexity: drops,
		Syntax:     "index [DD]",
	},
	{
		Name: "ft._aliasaddifnx", Since: "1.0.0", Flags: adds | command.ReplayOnly, Categories: command.CatSearch,
		Summary:    "Replicates FT.ALIASADD.",
		Complexity: constant,
		Syntax:     "alias index",
	},
	{
		Name: "ft._aliasdelifx", Since: "1.0.0", Flags: removes | command.ReplayOnly, Categories: command.CatSearch,
		Summary:    "Replicates FT.ALIASDEL.",
		Complexity: constant,
		Syntax:     "alias",
	},
	{
		Name: "ft.internal_update", Since: "1.0.0", Flags: adds | command.ReplayOnly, Categories: administrative,
		Summary:    "Replicates FT.CREATE and FT.DROPINDEX in a cluster with valkey-search.",
		Complexity: scans,
		Syntax:     "id entry header",
	},
}

// suggestionRows work on completion dictionaries, which are keys.
var suggestionRows = command.OnFirstKey(
	&command.Spec{
		Name: "ft.sugadd", Since: "1.0.0", Flags: command.Write | command.DenyOOM, Categories: command.CatSearch,
		Parts:      command.NamedParts,
		Summary:    "Adds a string to a completion dictionary.",
		Complexity: logarithmic,
		Syntax:     "key:key string score:double [INCR] [PAYLOAD bytes]",
	},
	&command.Spec{
		Name: "ft.sugdel", Since: "1.0.0", Flags: command.Write, Categories: command.CatSearch,
		Parts:      command.NamedParts,
		Summary:    "Removes a string from a completion dictionary.",
		Complexity: logarithmic,
		Syntax:     "key:key string",
	},
	&command.Spec{
		Name: "ft.sugget", Since: "1.0.0", Flags: command.ReadOnly, Categories: command.CatSearch,
		Summary:    "Returns the best completions of a prefix.",
		Complexity: "O(M + log N) at worst, if M of N strings have the prefix",
		Syntax:     "key:key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX count:int]",
	},
	&command.Spec{
		Name: "ft.suglen", Since: "1.0.0", Flags: command.ReadOnly, Categories: command.CatSearch,
		Summary:    "Counts the strings of a completion dictionary.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
)
