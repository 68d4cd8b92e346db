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

const fuzzKeys = 100 // keys per type, unless -r says otherwise

var (
	// fuzzGroups are the groups of commands that work on data.
	fuzzGroups = []string{
		"string", "list", "hash", "set", "sorted-set", "stream", "bitmap", "hyperloglog", "geo", "generic",
	}

	// fuzzSettings change how data is stored, and lock nobody out.
	fuzzSettings = []string{
		"hash-max-listpack-entries", "hash-max-listpack-value", "set-max-intset-entries", "list-max-listpack-size",
		"zset-max-listpack-entries", "zset-max-listpack-value", "stream-node-max-entries", "hll-sparse-max-bytes",
	}
)

// commandDoc is a command or subcommand as COMMAND DOCS describes it.
type commandDoc struct {
	name, group string
	args        []client.Reply
}

// fetchCommands returns the server's data commands, without those that block or are dangerous.
func fetchCommands(n *node) ([]commandDoc, error) {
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

	commands := slices.DeleteFunc(flattenDocs(docs), func(c commandDoc) bool {
		return !slices.Contains(fuzzGroups, c.group) || slices.Contains(skip, c.name)
	})
	if len(commands) == 0 {
		return nil, errors.New("COMMAND DOCS lists no data commands")
	}
	// The server's order changes with each start, and a seed should repeat a run.
	slices.SortFunc(commands, func(a, b commandDoc) int { return strings.Compare(a.name, b.name) })
	return commands, nil
}

// flattenDocs lists the commands in a reply to COMMAND DOCS. Subcommands take the place of their container.
func flattenDocs(docs client.Reply) (commands []commandDoc) {
	for i := 0; i+1 < len(docs.Elems); i += 2 {
		name, doc := docs.At(i).Text, docs.At(i+1)
		if subcommands := doc.Field("subcommands"); len(subcommands.Elems) > 0 {
			commands = append(commands, flattenDocs(subcommands)...)
		} else {
			commands = append(commands, commandDoc{name, doc.Field("group").Text, doc.Field("arguments").Elems})
		}
	}
	return commands
}

// oneIn is true with a chance of 1 in n.
func (g *grammar) oneIn(n int) bool { return g.below(n) == 0 }

// grammar makes the random commands of one client. Its values are small, so that commands often hit the same data.
type grammar struct {
	opts     *options
	commands []commandDoc
	random   *rng.Source
	tag      string // hash tag for all keys, in a cluster

	words []string // the command being built
	group string   // the command group whose keys it uses, such as "list"
	count int      // repetitions of each repeatable argument
}

func (g *grammar) below(n int) int { return int(below(uint64(n), g.random)) }

// next returns a random command.
func (g *grammar) next() []string {
	if g.opts.fuzz.config && g.oneIn(100) {
		return []string{"CONFIG", "SET", pick(fuzzSettings, g.random), strconv.Itoa(1 + g.below(128))}
	}

	doc := pick(g.commands, g.random)
	g.words = strings.Split(doc.name, "|")
	g.count = 1 + g.below(3)
	g.group = doc.group
	if g.group == "generic" {
		g.group = pick(fuzzGroups, g.random)
	}
	g.addAll(doc.args)

	if g.opts.fuzz.malformed && len(g.words) > 1 && g.oneIn(10) {
		g.spoilArgument()
	}
	return g.words
}

// spoilArgument drops, replaces or doubles one argument.
func (g *grammar) spoilArgument() {
	at := 1 + g.below(len(g.words)-1)
	word := g.words[at]
	replacement := pick([][]string{nil, {"other"}, {word, word}}, g.random)
	g.words = slices.Replace(g.words, at, at+1, replacement...)
}

// addAll appends words for arguments of COMMAND DOCS. It leaves out half of the optional ones.
func (g *grammar) addAll(args []client.Reply) {
	for _, arg := range args {
		flags := arg.Field("flags").Texts()
		if slices.Contains(flags, "optional") && g.oneIn(2) {
			continue
		}
		times := 1
		if slices.Contains(flags, "multiple") {
			times = g.count
		}
		token := arg.Field("token").Text
		for i := range times {
			if token != "" && (i == 0 || slices.Contains(flags, "multiple_token")) {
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

// value returns a word for an argument of a type and a name.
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
		return strconv.FormatInt(int64(clock.Millis(clock.Real).AddMillis(int64(g.below(10_000)))), 10)
	case kind == "unix-time":
		return strconv.FormatInt(clock.Millis(clock.Real).Unix()+int64(g.below(10)), 10)
	case kind == "double":
		return strconv.FormatFloat(float64(g.below(160))/4, 'f', -1, 64)
	case strings.HasPrefix(name, "num"): // numkeys and its like
		return strconv.Itoa(g.count)
	case kind == "string" && g.oneIn(4):
		return strings.Repeat("v", g.below(100))
	}
	return strconv.Itoa(g.below(16))
}
