package searchcmd

import (
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/args"
)

// FT.CONFIG is a second way to reach the settings of search, under other names. It keeps no values: it reads and sets
// the same store as CONFIG, and translates the spellings that differ, such as "true" for "yes".

const noEffect = "Accepted, but has no effect"

// options are the names that settings have in FT.CONFIG.
var options = [...]struct{ name, help string }{
	{"NOGC", noEffect},
	{"MINPREFIX", "Shortest prefix that a query may use"},
	{"MINSTEMLEN", "Shortest word that is stemmed"},
	{"FORKGC_SLEEP_BEFORE_EXIT", noEffect},
	{"MAXDOCTABLESIZE", noEffect},
	{"MAXSEARCHRESULTS", "Highest LIMIT of FT.SEARCH"},
	{"MAXAGGREGATERESULTS", "Highest LIMIT of FT.AGGREGATE"},
	{"MAXEXPANSIONS", "Same as MAXPREFIXEXPANSIONS"},
	{"MAXPREFIXEXPANSIONS", "Most terms that the patterns of a query may match"},
	{"TIMEOUT", "Query (search) timeout"},
	{"WORKERS", noEffect},
	{"ON_TIMEOUT", "Whether a RESP3 query that runs out of time returns a part or fails"},
	{"GCSCANSIZE", noEffect},
	{"MIN_PHONETIC_TERM_LEN", "Shortest word that is indexed by its sound"},
	{"FORK_GC_RUN_INTERVAL", noEffect},
	{"FORK_GC_CLEAN_THRESHOLD", noEffect},
	{"FORK_GC_RETRY_INTERVAL", noEffect},
	{"UNION_ITERATOR_HEAP", noEffect},
	{"CURSOR_MAX_IDLE", "Longest idle time of a cursor, in milliseconds"},
	{"INDEX_CURSOR_LIMIT", "Most open cursors of one index"},
	{"DEFAULT_DIALECT", "Dialect of queries that name none"},
	{"DEFAULT_SCORER", "Scorer of queries that name none"},
	{"BM25STD_TANH_FACTOR", "What BM25STD.TANH divides scores by"},
	{"VSS_MAX_RESIZE", noEffect},
	{"MULTI_TEXT_SLOP", "Distance between the texts of a JSON array, in words"},
	{"BG_INDEX_SLEEP_GAP", noEffect},
}

// unlimited is the value of a limit on results that FT.CONFIG shows as "unlimited", and sets for -1.
const unlimited = "2147483647"

func isResultLimit(id config.ID) bool {
	return id == search.SettingMaxSearchResults || id == search.SettingMaxAggregateResults
}

// config is FT.CONFIG GET|HELP option, FT.CONFIG SET option value.
func (f indexCommands) config(c *command.Ctx) error {
	help := command.Is(c.Arg(1), "help")
	switch {
	case command.Is(c.Arg(1), "set"):
		return f.setOption(c)
	case !help && !command.Is(c.Arg(1), "get"):
		return command.ReplyError("No such configuration action")
	}
	var rows list
	var byName pairs
	for _, o := range options {
		if asked := string(c.Arg(2)); asked != "*" && !strings.EqualFold(asked, o.name) {
			continue
		}
		value := f.optionText(o.name)
		if help {
			about := pairs{"Description", o.help, "Value", value}
			rows = append(rows, append(list{o.name}, about...))
			byName = append(byName, o.name, about)
		} else {
			rows = append(rows, list{o.name, value})
			byName = append(byName, o.name, value)
		}
	}
	write(c.W, byProtocol(c, rows, byName))
	return nil
}

func (f indexCommands) optionText(name string) bulk {
	id, _ := moduleConfig.Setting(name)
	switch text := f.svc.Config.Text(id); {
	case text == unlimited && isResultLimit(id):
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
	case !ok || id == search.SettingMaxTimeout: // that one is for those who may run CONFIG SET
		return command.ReplyError("Invalid option")
	case id.Flags()&config.Immutable != 0:
		return command.ReplyError("Not modifiable at runtime")
	case len(c.Argv) != 4:
		return command.ErrArity(c.Spec)
	}
	value := string(c.Arg(3))
	if value == "-1" && isResultLimit(id) {
		value = unlimited
	}
	if f.svc.Config.Set([]config.Pair{{Name: id.Name(), Value: value}}, config.Caller{}) == nil {
		c.W.OK()
		return nil
	}
	// The store has refused the value, but FT.CONFIG has error texts of its own.
	if _, ok := num.ParseInt(c.Arg(3)); ok {
		return command.ReplyError(args.OutOfBounds)
	}
	return command.ReplyError(args.Malformed)
}
