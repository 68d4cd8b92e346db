package jsoncmd_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/module"
	"sigrun/internal/module/json/jsoncmd"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
	"sigrun/internal/testkit/scripttest"
)

var jsonSuite = moduletest.Suite{Rules: []moduletest.Rule{
	{Commands: "JSON.GET", Why: "the peer lists several paths in the order of a hash table", Same: sameForSeveralPaths},
	{Commands: "JSON.GET JSON.ARRPOP", Why: "so it does the members of expanded objects", Same: sameMembers},
	{Commands: "JSON.DEBUG", Why: "sizes and help are Sigrun's own", Same: sameShapeAndNoLarger},
	{Why: "the peer writes its errors in Latin-1", Same: sameErrorInLatin1},
	{Why: "the peer's parser backtracks, and so may blame an earlier part of a path", Same: bothRefuseThePath},
}}

func sameForSeveralPaths(args []string, peer, ours testkit.Reply) bool {
	var a, b map[string]json.RawMessage
	if len(args) <= 3 || len(peer.Text) != len(ours.Text) {
		return false
	}
	if json.Unmarshal([]byte(peer.Text), &a) != nil || json.Unmarshal([]byte(ours.Text), &b) != nil {
		return false
	}
	lastPath := args[len(args)-1]
	return a[lastPath] != nil && reflect.DeepEqual(a, b)
}

func sameMembers(_ []string, peer, ours testkit.Reply) bool {
	return testkit.Show(withSortedMembers(peer)) == testkit.Show(withSortedMembers(ours))
}

func sameShapeAndNoLarger(args []string, peer, ours testkit.Reply) bool {
	if peer.Kind != ours.Kind || peer.IsError() {
		return false
	}
	return args[1] == "HELP" || len(peer.Elems) == len(ours.Elems) && ours.Int() <= peer.Int()
}

func sameErrorInLatin1(_ []string, peer, ours testkit.Reply) bool {
	return peer.IsError() && ours.IsError() && peer.Text == strings.ReplaceAll(ours.Text, "é", "\xe9")
}

func bothRefuseThePath(_ []string, peer, ours testkit.Reply) bool {
	const start = "Error occurred on position "
	return strings.HasPrefix(peer.Text, start) && strings.HasPrefix(ours.Text, start)
}

func withSortedMembers(r testkit.Reply) testkit.Reply {
	r.Elems = slices.Clone(r.Elems)
	for i, e := range r.Elems {
		r.Elems[i] = withSortedMembers(e)
	}
	if r.Kind == testkit.Map {
		byName := func(a, b []testkit.Reply) int { return strings.Compare(a[0].Text, b[0].Text) }
		r.Elems = slices.Concat(slices.SortedFunc(slices.Chunk(r.Elems, 2), byName)...)
	}
	return r
}

func TestScripts(t *testing.T) {
	newRig := func(t testing.TB) *cmdtest.Rig {
		instance := jsoncmd.Module.Start(&module.Env{Config: config.New(config.Options{})})
		return cmdtest.NewWithRows(t, jsoncmd.Module.Specs, instance.Handlers, keycmd.Handlers(), stringcmd.Handlers())
	}
	scripttest.Suite{Rig: cmdtest.Player(newRig), Rules: jsonSuite.Rules}.Run(t, "testdata/*.txt")
}

// These scripts need a whole server: transactions, Lua, ACL rules.
func TestServerScripts(t *testing.T) { jsonSuite.Scripts(t, "testdata/server/*.txt") }

// jsonMaker makes random documents, paths and commands from few names, so that paths match.
type jsonMaker struct{ moduletest.Rand }

func (m jsonMaker) one(choices ...string) string { return moduletest.Pick(m.Rand, choices...) }

func (m jsonMaker) name() string { return m.one("a", "a", "b", "b", "c", "d-e") }

func (m jsonMaker) index() string { return strconv.Itoa(m.IntN(9) - 4) }

func (m jsonMaker) literal() string {
	return m.one("0", "1", "2", "-3", "300", "1.0", "2.5", "-0.25", "true", "false", "null",
		`"x"`, `"xy"`, `""`, `"é"`)
}

func (m jsonMaker) list(n int, element func() string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = element()
	}
	return strings.Join(parts, m.one(",", ",", " ,\n"))
}

func (m jsonMaker) value(depth int) string {
	switch n := m.IntN(20); {
	case depth > 0 && n < 7:
		return m.object(depth)
	case depth > 0 && n < 12:
		return "[" + m.list(m.IntN(5), func() string { return m.value(depth - 1) }) + "]"
	case n == 19:
		long := moduletest.JSONString(m.IntN(1500))
		return m.one("1e3", "-0", "5000000000", `"\n\u0001\"\\\/\ud83d\ude00"`, long)
	}
	return m.literal()
}

func (m jsonMaker) object(depth int) string {
	return "{" + m.list(m.IntN(7), func() string { return `"` + m.name() + `":` + m.value(depth-1) }) + "}"
}

// test returns a test on which the peer agrees with RFC 9535: its queries are singular, it compares them only with
// literals, and it orders no booleans. Package jsonpath compares the rest of the language with a model.
func (m jsonMaker) test(depth int) string {
	query := m.one("@", "@", "@."+m.name(), "@["+m.index()+"]", "$."+m.name())
	switch n := m.IntN(10); {
	case depth > 0 && n < 3:
		return m.test(depth-1) + m.one("&&", " || ") + fmt.Sprintf(m.one("%s", "(%s)"), m.test(depth-1))
	case n == 3:
		return query
	case n == 4:
		return "@" + m.one(` =~ "^x"`, `=~'(?i)Y$'`, `.a=~"x+"`)
	}

	literal, operator := m.literal(), m.one("==", "!=", " < ", "<=", ">", ">=")
	if literal == "true" || literal == "false" {
		operator = m.one("==", "!=")
	}
	return m.one(query+operator+literal, literal+operator+query)
}

func (m jsonMaker) slice() string {
	return "[" + m.one("", m.index()) + ":" + m.one("", m.index()) + m.one("", ":2") + "]"
}

// path returns a path of either language. Only with overlap can a match repeat or contain another.
func (m jsonMaker) path(overlap bool) string {
	path := m.one("$", "$", "")
	for i := range moduletest.Pick(m.Rand, 0, 1, 1, 1, 2, 2, 2, 3) {
		steps := []string{
			"." + m.name(), "." + m.name(), `["` + m.name() + `"]`,
			".*", "[*]", `['b',"a"]`, "[?(" + m.test(2) + ")]",
		}
		if i > 0 {
			steps = append(steps, "["+m.index()+"]", "[2,0]", "[?("+m.test(1)+")]", m.slice())
		}
		if overlap {
			steps = append(steps, ".."+m.name(), ".."+strings.TrimPrefix(m.one(steps...), "."))
			steps = append(steps, "["+m.index()+","+m.index()+"]")
		}
		path += m.one(steps...)
	}
	if path == "" {
		return "."
	}
	return path
}

// below returns a path that does not match the root, so that the root stays an object.
func (m jsonMaker) below() string {
	for {
		if path := m.path(false); len(path) > 1 {
			return path
		}
	}
}

// jsonCommands are the forms of the commands. Words in lower case are replaced.
var jsonCommands = []string{
	"GET key any",
	"GET key any",
	"GET key any any",
	"GET key INDENT blank NEWLINE blank SPACE blank any",
	"GET key FORMAT format any",
	"MGET key key any",
	"TYPE key any",
	"STRLEN key any",
	"ARRLEN key any",
	"OBJLEN key any",
	"OBJKEYS key any",
	"RESP key any",
	"ARRINDEX key any value",
	"ARRINDEX key any value index index",
	"SET key $ object",
	"SET key below value",
	"SET key below value condition",
	"MERGE key below value",
	"MERGE key apart object",
	"MSET k below value other $ object",
	"DEL key below",
	"FORGET key descent",
	"CLEAR key below",
	"NUMINCRBY key any number",
	"NUMMULTBY key apart number",
	"TOGGLE key any",
	`STRAPPEND key any "é"`,
	"ARRAPPEND key any value value",
	"ARRINSERT key apart 0 value",
	"ARRINSERT key member index value value",
	"ARRPOP key apart",
	"ARRPOP key apart index",
	"ARRTRIM key apart index index",
}

func (m jsonMaker) command() []string {
	words := map[string]func() string{
		"any":       func() string { return m.path(true) },
		"apart":     func() string { return m.path(false) },
		"below":     m.below,
		"descent":   func() string { return "$.." + m.name() },
		"member":    func() string { return m.one("", "$.") + m.name() },
		"value":     func() string { return m.value(m.IntN(3)) },
		"object":    func() string { return m.object(3) },
		"index":     m.index,
		"key":       func() string { return m.one("k", "k", "k", "k", "k", "k", "other") },
		"blank":     func() string { return m.one("", " ", "\n\t") },
		"format":    func() string { return m.one("STRING", "EXPAND", "EXPAND1") },
		"condition": func() string { return m.one("NX", "XX") },
		"number":    func() string { return m.one("1", "-2", "0", "0.5", "2.0") },
	}
	args := strings.Fields("JSON." + m.one(jsonCommands...))
	for i, arg := range args {
		if word := words[arg]; word != nil {
			args[i] = word()
		}
	}
	return args
}

// writesThroughMemberFilter reports whether a command would change members that a filter
// selects, which the peer gets wrong.
func writesThroughMemberFilter(p *moduletest.Pair, args []string) bool {
	path := args[2]
	ask := func(args ...string) string { return testkit.Show(p.Ours.Do(args...)) }
	if !strings.Contains(path, "[?") || !strings.Contains(ask("COMMAND", "INFO", args[0]), "+write") {
		return false
	}
	path = "$" + strings.TrimPrefix(path, "$")
	for i := range path {
		if !strings.HasPrefix(path[i:], "[?") {
			continue
		}
		if path[i-1] == '.' || strings.Contains(ask("JSON.TYPE", args[1], path[:i]), "object") {
			return true
		}
	}
	return false
}

// meetsOldRules reports whether the peer would select other values for a command than RFC 9535 does, because of an
// index before the start of an array, or a filter on a scalar.
func meetsOldRules(c *testkit.Client, args []string) bool {
	for _, key := range []string{"k", "other"} {
		root, err := new(jsondoc.Parser).Parse([]byte(c.Do("JSON.GET", key).Text))
		if err != nil || !slices.Contains(args, key) {
			continue
		}
		differs := func(p *jsonpath.Path) bool { return places(p, root, true) != places(p, root, false) }
		for _, arg := range args[2:] {
			var p jsonpath.Path
			if p.Reset([]byte(arg)) != nil {
				continue
			}
			if parent, _, _ := p.CutName(); differs(&p) || differs(&parent) {
				return true
			}
		}
	}
	return false
}

func places(p *jsonpath.Path, root jsondoc.Value, oldRules bool) (all string) {
	f := jsonpath.Finder{OldRules: oldRules}
	_ = f.Each(p, root, func(jsondoc.Value) bool { // the paths are short
		all += fmt.Sprint(f.Place())
		return true
	})
	return all
}

// compareCommand is Pair.Do. Where Sigrun follows Redis 8 on purpose, it makes the data of both servers equal again.
func compareCommand(p *moduletest.Pair, args []string) {
	switch args[0] {
	case "JSON.MSET": // the peer says OK even if the parent in the first assignment is missing
		p.Ours.Do("COPY", "k", "trial", "REPLACE")
		if p.Ours.Do("JSON.SET", "trial", args[2], args[3]).Nil {
			return
		}
	case "JSON.DEL", "JSON.FORGET": // the peer keeps an emptied root
		if p.Do(args...).Int() > 0 && p.Peer.Do("JSON.GET", args[1]).Text == "{}" {
			p.Ours.MustDo("JSON.SET", args[1], "$", "{}", "NX")
		}
		return
	}
	p.Do(args...)
}

func TestJSONStreams(t *testing.T) {
	jsonSuite.Stream(t, 150, func(p *moduletest.Pair, r moduletest.Rand) {
		m := jsonMaker{r}
		p.Do("JSON.SET", "k", "$", m.object(3))
		for range 12 {
			if args := m.command(); !writesThroughMemberFilter(p, args) && !meetsOldRules(p.Ours, args) {
				compareCommand(p, args)
			}
			p.Do("JSON.GET", "k")
		}
		p.CrossRestore("k")
		p.Do("JSON.GET", "k")
	})
}

// TestJSONSyntax damages valid text and expects the peer's error at the peer's position.
func TestJSONSyntax(t *testing.T) {
	jsonSuite.Stream(t, 30, func(p *moduletest.Pair, r moduletest.Rand) {
		m := jsonMaker{r}
		for range 30 {
			text := m.one(m.value(2), `[-12.5e+1,"\ud83d\ude00\t"]`)
			at := r.IntN(len(text))
			damage := m.one("", ",", ":", `"`, `\`, "]", "}", "0", ".", "-", "x", "\n")
			text = text[:at] + damage + m.one("", text[at:], text[at+1:])
			// Unlike JSON.SET, this command refuses trailing text on the peer too.
			p.Do("JSON.ARRINDEX", "k", "$", text)
		}
	})
}
