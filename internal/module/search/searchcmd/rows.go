package modulerows

import "sigrun/internal/command"

const (
	schemaFields = "(identifier [AS attribute] (TEXT | TAG | NUMERIC | GEO | GEOSHAPE | VECTOR) [option ...]) ..."
	createSyntax = `index [ON (HASH | JSON)] [PREFIX count:int text ...] [FILTER expression] [LANGUAGE name] [LANGUAGE_FIELD field]
		[SCORE weight:double] [SCORE_FIELD field] [PAYLOAD_FIELD field] [MAXTEXTFIELDS] [TEMPORARY seconds:int] [NOOFFSETS] [NOHL]
		[NOFIELDS] [NOFREQS] [STOPWORDS count:int [word ...]] [SKIPINITIALSCAN] SCHEMA ` + schemaFields
	alterSyntax  = "index [SKIPINITIALSCAN] SCHEMA ADD " + schemaFields
	dialect      = " [DIALECT version:int]"
	queryOptions = " [LIMIT offset:int count:int] [TIMEOUT milliseconds:int] [PARAMS count:int (name value) ...]"
	searchSyntax = `index query [NOCONTENT] [VERBATIM] [NOSTOPWORDS] [WITHSCORES] [EXPLAINSCORE] [WITHPAYLOADS] [WITHSORTKEYS]
		[FILTER field min:double max:double] [GEOFILTER field lon:double lat:double radius:double unit] [INKEYS count:int name ...]
		[INFIELDS count:int field ...] [RETURN count:int (identifier [AS name]) ...]
		[SUMMARIZE [FIELDS count:int field ...] [FRAGS count:int] [LEN words:int] [SEPARATOR text]]
		[HIGHLIGHT [FIELDS count:int field ...] [TAGS open close]] [SLOP words:int] [INORDER] [LANGUAGE name] [SCORER name]
		[PAYLOAD bytes] [SORTBY field [ASC | DESC]]` + queryOptions + dialect
	steps = ` [LOAD count:int field ...] [GROUPBY count:int property ... [REDUCE function count:int [argument ...] [AS name]] ...]
		[SORTBY count:int (property [ASC | DESC]) ... [MAX rows:int]] [APPLY expression AS name] [FILTER expression]` + queryOptions
)

// Search returns the commands about indexes. The name of an index is no key.
func Search() []*command.Spec {
	const (
		reads, removes    = command.ReadOnly, command.Write | command.AllShards
		adds              = removes | command.DenyOOM
		replayed          = command.ReplayOnly
		search, dangerous = command.CatSearch, command.CatSearch | command.CatDangerous

		constant, perWord, inReply = "O(1)", "O(1) per word", "O(N) in the size of the reply"
		scans, matches, drops      = "O(N) in the keys, in the background", "O(N) in the matches", "O(1), or O(N) with DD"
	)
	return []*command.Spec{
		row("ft.create", "1.0.0", adds, search, scans, "Creates an index.", createSyntax),
		row("ft.alter", "1.0.0", adds, search, scans, "Adds fields to an index.", alterSyntax),
		row("ft.dropindex", "2.0.0", removes, dangerous, drops, "Deletes an index, and with DD its documents.", "index [DD]"),
		row("ft.info", "1.0.0", reads, search, constant, "Describes an index.", "index"),
		row("ft._list", "2.0.0", reads, search, inReply, "Lists the indexes of the database.", ""),
		row("ft._definitions", "1.0.0", reads|command.AllDBs, dangerous|command.CatAdmin, inReply,
			"Returns the indexes and dictionaries of all databases as an RDB file.", ""),
		row("ft.config", "1.0.0", command.AllShards, dangerous|command.CatAdmin, constant, "Reads or changes a setting of search.",
			"(GET | SET | HELP) option [value]"),

		row("ft.search", "1.0.0", reads, search, matches, "Returns the documents that match a query.", searchSyntax),
		row("ft.aggregate", "1.1.0", reads, search, matches, "Groups, transforms and sorts the matches of a query.",
			"index query [VERBATIM] [ADDSCORES]"+steps+" [WITHCURSOR [COUNT rows:int] [MAXIDLE milliseconds:int]]"+dialect),
		row("ft.hybrid", "8.4.0", reads, search, matches, "Combines a text search with a vector search.",
			"index SEARCH query VSIM field vector [(KNN | RANGE) count:int option ...] [COMBINE (RRF | LINEAR) count:int option ...]"+steps),
		row("ft.cursor", "1.1.0", reads, search, inReply, "Reads from the cursor of an aggregation, or deletes it.",
			"(READ | DEL | GC) index cursor:int [COUNT rows:int]"),
		row("ft.profile", "2.2.0", reads, search, matches, "Runs a query and reports the work that it took.",
			"index (SEARCH | AGGREGATE | HYBRID) [LIMITED] QUERY text [option ...]"),
		row("ft.explain", "1.0.0", reads, search, constant, "Shows how a query is understood.", "index query"+dialect),
		row("ft.explaincli", "1.0.0", reads, search, constant, "Shows how a query is understood, line by line.", "index query"+dialect),
		row("ft.tagvals", "1.0.0", reads, dangerous, inReply, "Lists the tags of a field.", "index field"),

		row("ft.aliasadd", "1.0.0", adds, search, constant, "Gives an index another name.", "alias index"),
		row("ft.aliasupdate", "1.0.0", adds, search, constant, "Points an alias to an index.", "alias index"),
		row("ft.aliasdel", "1.0.0", removes, search, constant, "Removes an alias.", "alias"),
		row("ft.aliaslist", "8.10.0", reads, search, inReply, "Lists the aliases of an index.", "index"),

		row("ft.synupdate", "1.2.0", adds, search, perWord, "Adds words to a group of synonyms.", "index group [SKIPINITIALSCAN] term ..."),
		row("ft.syndump", "1.2.0", reads, search, inReply, "Lists the synonyms of an index.", "index"),
		row("ft.spellcheck", "1.4.0", reads, search, "O(N) in the terms of the index", "Suggests corrections for the words of a query.",
			"index query [DISTANCE edits:int] [TERMS (INCLUDE | EXCLUDE) dictionary] ..."+dialect),
		row("ft.dictadd", "1.4.0", adds, search, perWord, "Adds words to a dictionary.", "dictionary term ..."),
		row("ft.dictdel", "1.4.0", removes, search, perWord, "Removes words from a dictionary.", "dictionary term ..."),
		row("ft.dictdump", "1.4.0", reads, search, inReply, "Lists the words of a dictionary.", "dictionary"),

		row("ft._fanout", "1.0.0", command.NoScript|command.NoMulti, dangerous|command.CatAdmin, constant,
			"Lets another node of the cluster ask this one on behalf of a user.", "user"),
		row("ft._idle", "1.0.0", reads|command.Stale, dangerous|command.CatAdmin, constant,
			"Tells another node of the cluster how long a temporary index has been idle here.", "index [MARK | RESET]"),
		row("ft.dropmarked", "1.0.0", removes, dangerous|command.CatAdmin, "O(N) in the documents",
			"Lets another node of the cluster drop a temporary index that it has marked.", "index"),
		row("ft._createifnx", "1.0.0", adds|replayed, search, scans, "Replicates FT.CREATE.", createSyntax),
		row("ft._alterifnx", "1.0.0", adds|replayed, search, scans, "Replicates FT.ALTER.", alterSyntax),
		row("ft._dropindexifx", "2.0.0", removes|replayed, dangerous, drops, "Replicates FT.DROPINDEX.", "index [DD]"),
		row("ft._dropifx", "1.0.0", removes|replayed, dangerous, drops, "Replicates FT.DROP of older servers.", "index [DD]"),
		row("ft._aliasaddifnx", "1.0.0", adds|replayed, search, constant, "Replicates FT.ALIASADD.", "alias index"),
		row("ft._aliasdelifx", "1.0.0", removes|replayed, search, constant, "Replicates FT.ALIASDEL.", "alias"),
	}
}
