package benchmark

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
)

const fuzzKeys = 100 // of each type, unless -r says otherwise

var (
	// fuzzGroups are the groups of commands that work on data.
	fuzzGroups = []string{"string", "list", "hash", "set", "sorted-set", "stream", "bitmap", "hyperloglog", "geo", "generic"}

	// fuzzSettings change how data is stored, and lock nobody out.
	fuzzSettings = []string{"hash-max-listpack-entries", "hash-max-listpack-value", "set-max-intset-entries", "list-max-listpack-size",
		"zset-max-listpack-entries", "zset-max-listpack-value", "stream-node-max-entries", "hll-sparse-max-bytes"}
)

// commandDoc is a command or subcommand as COMMAND DOCS describes it.
type commandDoc struct {
	name, group string
	args        []client.Reply
}

// learnCommands returns the server's data commands, without those that block or are dangerous.
func learnCommands(n *node) (commands []commandDoc, err error) {
	skip := []string{"wait", "waitaof"}
	for _, category := range []string{"blocking", "dangerous"} {
		names, err := n.do("ACL", "CAT", category)
		if err != nil {
			return nil, err
		}
		skip = append(skip, names.Texts()...)
	}
	docs, err := n.do("COMMAND", "DOCS")
	if err != nil {
		return nil, err
	}
	for pairs := docs.Elems; len(pairs) >= 2; pairs = pairs[2:] {
		name, doc := pairs[0].Text, pairs[1]
		if subcommands := doc.Field("subcommands").Elems; len(subcommands) > 0 {
			pairs = append(pairs, subcommands...)
		} else if group := doc.Field("group").Text; slices.Contains(fuzzGroups, group) && !slices.Contains(skip, name) {
			commands = append(commands, commandDoc{name, group, doc.Field("arguments").Elems})
		}
	}
	if len(commands) == 0 {
		return nil, errors.New("it documents none that work on data")
	}
	// The server's order changes with each start, and a seed should repeat a run.
	slices.SortFunc(commands, func(a, b commandDoc) int { return strings.Compare(a.name, b.name) })
	return commands, nil
}

// grammar makes the random commands of one client. Its values are small, so that they often meet.
type grammar struct {
	opts     *options
	commands []commandDoc
	random   *rng.Source
	tag      string // of all keys, in a cluster

	words []string // of the command so far
	group string   // whose keys it uses
	count int      // how often its repeatable arguments occur
}

func (g *grammar) below(n int) int { return int(below(uint64(n), g.random)) }

func (g *grammar) next() []string {
	if g.opts.fuzz.config && g.below(100) == 0 {
		return []string{"CONFIG", "SET", pick(fuzzSettings, g.random), strconv.Itoa(1 + g.below(128))}
	}
	doc := pick(g.commands, g.random)
	g.words, g.group, g.count = strings.Split(doc.name, "|"), doc.group, 1+g.below(3)
	if g.group == "generic" {
		g.group = pick(fuzzGroups, g.random)
	}
	g.addAll(doc.args)
	if g.opts.fuzz.malformed && len(g.words) > 1 && g.below(10) == 0 {
		at := 1 + g.below(len(g.words)-1)
		g.words = slices.Replace(g.words, at, at+1, pick([][]string{nil, {"other"}, {g.words[at], g.words[at]}}, g.random)...)
	}
	return g.words
}

func (g *grammar) addAll(args []client.Reply) {
	for _, arg := range args {
		flags, times := arg.Field("flags").Texts(), 1
		if slices.Contains(flags, "optional") && g.below(2) == 0 {
			continue
		}
		if slices.Contains(flags, "multiple") {
			times = g.count
		}
		for i := range times {
			if token := arg.Field("token").Text; token != "" && (i == 0 || slices.Contains(flags, "multiple_token")) {
				g.words = append(g.words, token)
			}
			g.add(arg)
		}
	}
}

func (g *grammar) add(arg client.Reply) {
	switch kind, parts := arg.Field("type").Text, arg.Field("arguments").Elems; {
	case kind == "pure-token":
	case kind == "oneof" && len(parts) > 0:
		g.addAll([]client.Reply{pick(parts, g.random)})
	case kind == "block":
		g.addAll(parts)
	default:
		g.words = append(g.words, g.value(kind, arg.Field("name").Text))
	}
}

func (g *grammar) value(kind, name string) string {
	switch {
	case kind == "key":
		keys := g.opts.work.keyspace
		if keys < 0 {
			keys = fuzzKeys
		}
		return "fuzz:" + g.tag + g.group + ":" + strconv.Itoa(g.below(keys))
	case kind == "pattern":
		return "*"
	case kind == "unix-time" && strings.Contains(name, "milli"):
		return strconv.FormatInt(clock.Millis(clock.Real)+int64(g.below(10_000)), 10)
	case kind == "unix-time":
		return strconv.FormatInt(clock.Millis(clock.Real)/1000+int64(g.below(10)), 10)
	case kind == "double":
		return strconv.FormatFloat(float64(g.below(160))/4, 'f', -1, 64)
	case strings.HasPrefix(name, "num"):
		return strconv.Itoa(g.count)
	case kind == "string" && g.below(4) == 0:
		return strings.Repeat("v", g.below(100))
	}
	return strconv.Itoa(g.below(16))
}
