package searchcmd

import (
	"cmp"
	"slices"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/args"
)

// FT.CONFIG is a second way to reach the settings of search, under other names. It keeps no values: it reads and sets
// the same store as CONFIG, and translates the spellings that differ, such as "true" for "yes".

// options are the names that settings have in FT.CONFIG.
var options = []string{
	"NOGC", "MINPREFIX", "MINSTEMLEN", "FORKGC_SLEEP_BEFORE_EXIT", "MAXDOCTABLESIZE", "MAXSEARCHRESULTS",
	"MAXAGGREGATERESULTS", "MAX_AGGREGATE_GROUPS", "MAXEXPANSIONS", "MAXPREFIXEXPANSIONS", "TIMEOUT", "WORKERS",
	"MIN_OPERATION_WORKERS", "TIERED_HNSW_BUFFER_LIMIT", "PRIVILEGED_THREADS_NUM", "WORKERS_PRIORITY_BIAS_THRESHOLD",
	"DEFAULT_SCORER", "ON_TIMEOUT", "GCSCANSIZE", "MIN_PHONETIC_TERM_LEN", "FORK_GC_RUN_INTERVAL",
	"FORK_GC_CLEAN_THRESHOLD", "FORK_GC_RETRY_INTERVAL", "UNION_ITERATOR_HEAP", "CURSOR_MAX_IDLE", "INDEX_CURSOR_LIMIT",
	"NO_MEM_POOLS", "PARTIAL_INDEXED_DOCS", "_NUMERIC_COMPRESS", "_FREE_RESOURCE_ON_THREAD", "_PRINT_PROFILE_CLOCK",
	"RAW_DOCID_ENCODING", "_NUMERIC_RANGES_PARENTS", "DEFAULT_DIALECT", "VSS_MAX_RESIZE", "MULTI_TEXT_SLOP",
	"BG_INDEX_SLEEP_GAP", "_PRIORITIZE_INTERSECT_UNION_CHILDREN", "ENABLE_UNSTABLE_FEATURES", "BM25STD_TANH_FACTOR",
	"INDEXER_YIELD_EVERY_OPS", "BG_INDEX_SLEEP_DURATION_US", "ON_OOM",
}

// descriptions are for FT.CONFIG HELP. The options that lack one have no effect.
var descriptions = map[string]string{
	"MINPREFIX":             "Shortest prefix that a query may use",
	"MINSTEMLEN":            "Shortest word that is stemmed",
	"MAXSEARCHRESULTS":      "Maximum number of results of FT.SEARCH and FT.HYBRID",
	"MAXAGGREGATERESULTS":   "Most results of FT.AGGREGATE",
	"MAX_AGGREGATE_GROUPS":  "Maximum number of groups per GROUPBY",
	"MAXEXPANSIONS":         "Same as MAXPREFIXEXPANSIONS",
	"MAXPREFIXEXPANSIONS":   "Maximum number of terms that a query's patterns may match",
	"TIMEOUT":               "Query (search) timeout",
	"ON_TIMEOUT":            "Whether a RESP3 query that times out returns partial results or fails",
	"ON_OOM":                "Whether a query fails if its index lacks documents",
	"MIN_PHONETIC_TERM_LEN": "Shortest word that is indexed phonetically",
	"CURSOR_MAX_IDLE":       "Longest idle time of a cursor, in milliseconds",
	"INDEX_CURSOR_LIMIT":    "Maximum number of open cursors per index",
	"DEFAULT_DIALECT":       "Default query dialect",
	"DEFAULT_SCORER":        "Default scorer",
	"BM25STD_TANH_FACTOR":   "What BM25STD.TANH divides scores by",
	"MULTI_TEXT_SLOP":       "Distance between the texts of a JSON array, in words",
	"_PRINT_PROFILE_CLOCK":  "Whether FT.PROFILE shows times",
}

// config is FT.CONFIG GET|HELP option, FT.CONFIG SET option value.
func (f indexCommands) config(c *command.Ctx) error {
	help := command.Is(c.Arg(1), "help")
	switch {
	case command.Is(c.Arg(1), "set"):
		return f.setOption(c)
	case !help && !command.Is(c.Arg(1), "get"):
		return command.Errorf("ERR unknown subcommand '%.128s'", c.Arg(1))
	}
	var rows list
	var byName pairs
	asked := string(c.Arg(2))
	for _, name := range options {
		if asked != "*" && !strings.EqualFold(asked, name) {
			continue
		}
		value := f.optionText(name)
		if help {
			about := pairs{"Description", cmp.Or(descriptions[name], "Accepted, but has no effect"), "Value", value}
			rows = append(rows, append(list{name}, about...))
			byName = append(byName, name, about)
		} else {
			rows = append(rows, list{name, value})
			byName = append(byName, name, value)
		}
	}
	write(c.W, byProtocol(c, rows, byName))
	return nil
}

func (f indexCommands) optionText(name string) bulk {
	id, _ := moduleConfig.Setting(name)
	switch text := f.svc.Config.Text(id); {
	case slices.Contains(moduleConfig.Clamped, id) && f.svc.Config.Int(id) == search.Unlimited:
		return "unlimited"
	case text == "no":
		return "false"
	case text == "yes":
		return "true"
	default:
		return bulk(text)
	}
}

func (f indexCommands) setOption(c *command.Ctx) error {
	id, ok := moduleConfig.Setting(string(c.Arg(2)))
	switch {
	case !ok || id == search.SettingMaxTimeout: // only CONFIG SET may change search-max-timeout
		return command.ReplyError("Invalid option")
	case id.Flags()&config.Immutable != 0:
		return command.ReplyError("Not modifiable at runtime")
	case len(c.Argv) != 4:
		return command.ErrArity(c.Spec)
	}
	change := []config.Pair{{Name: id.Name(), Value: moduleConfig.Value(id, string(c.Arg(3)))}}
	if f.svc.Config.InGroup() {
		if _, err := f.svc.Config.Preview(change, config.Caller{}); err != nil {
			return refusedValue(c.Arg(3))
		}
		return f.svc.ShareSettings(c, change)
	}
	if err := f.svc.Config.Set(change, config.Caller{}); err != nil {
		return refusedValue(c.Arg(3))
	}
	c.W.OK()
	return nil
}

// refusedValue returns FT.CONFIG's own error for a value that the store has refused.
func refusedValue(value []byte) error {
	if _, ok := num.ParseInt(value); ok {
		return command.ReplyError(args.OutOfBounds)
	}
	return command.ReplyError(args.Malformed)
}
