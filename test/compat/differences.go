package compat

import (
	"slices"
	"strings"

	"sigrun/internal/testkit"
)

// difference is a reply that is meant to differ from Valkey's.
type difference struct {
	command string   // the first words of the call
	first   []string // a call that sets up the example, or nil
	example []string // a call that shows it
	same    func(peer, ours testkit.Reply) bool
	why     string
	// scripted is set where only what a script has written is different.
	scripted bool
}

// differences is the whole list: a reply that differs and stands not here is a
// mistake. TestDifferences plays each example and wants it to differ.
//
// Three kinds of difference cannot be told from a reply alone. Those that depend on
// the data are the peerBugs. The calls that only newer servers accept are the newerForms.
// What breaks a WATCH is listed in TestWhatCountsAsChange.
//
// Two more have no example, because Valkey's answer to them is a fault of its own, and the
// grammars stay clear of them: Sigrun checks the range of every list index, and it searches
// polygons anywhere on the globe.
//
// Differences that need a second server are listed in docs/operating/replication.md. The main one: a
// replica does not copy a primary that has come back empty (replica-refuse-empty-primary).
var differences = slices.Concat(
	helpDifferences("ACL", "CLIENT", "COMMAND", "COMMANDLOG", "CONFIG", "DEBUG", "FUNCTION", "LATENCY", "MEMORY",
		"MODULE", "OBJECT", "PUBSUB", "SCRIPT", "SLOWLOG", "XGROUP", "XINFO"),
	zeroDifferences(
		"ZSCORE z a", "ZMSCORE z a", "ZADD z INCR -0 a", "ZINCRBY z -0 a",
		"ZRANK z a WITHSCORE", "ZREVRANK z a WITHSCORE",
		"ZRANGE z 0 0 WITHSCORES", "ZREVRANGE z 0 0 WITHSCORES",
		"ZRANGEBYSCORE z 0 0 WITHSCORES", "ZREVRANGEBYSCORE z 0 0 WITHSCORES",
		"ZUNION 1 z WITHSCORES", "ZINTER 1 z WITHSCORES", "ZDIFF 1 z WITHSCORES",
		"ZPOPMIN z", "ZPOPMAX z", "ZMPOP 1 z MIN", "BZPOPMIN z 1", "BZPOPMAX z 1", "BZMPOP 1 1 z MIN",
	),
	[]difference{
		{
			command: "HELLO",
			example: []string{"HELLO"},
			same:    pairsExcept("id", "modules"),
			why:     "Valkey lists its Lua engine as a module; Sigrun lists its built-in module types",
		},
		{
			command: "COMMAND DOCS",
			example: []string{"COMMAND", "DOCS", "get"},
			same:    sameDocsButProse,
			why:     "Sigrun words its own summaries, lists newer options, and no unimplemented commands",
		},
		{
			command: "COMMAND INFO",
			example: []string{"COMMAND", "INFO"},
			same:    sameCommandsThere,
			why:     "unimplemented commands are not listed; EXEC, MOVE and SISMEMBER take options",
		},
		{
			command: "COMMAND LIST",
			example: []string{"COMMAND", "LIST"},
			same:    listedToo,
			why:     "unimplemented commands are not listed",
		},
		{
			command: "COMMAND COUNT",
			example: []string{"COMMAND", "COUNT"},
			same:    notMore,
			why:     "unimplemented commands are not counted",
		},
		{
			command: "COMMAND",
			example: []string{"COMMAND"},
			same:    sameCommandsThere,
			why:     "unimplemented commands are not listed",
		},
		{
			command: "KEYS " + manyStars,
			first:   []string{"SET", strings.Repeat("a", len(manyStars)), "v"},
			same:    noneAndSome,
			example: []string{"KEYS", manyStars},
			why:     "Valkey gives up when stars nest more than a thousand deep; Sigrun matches without recursion",
		},
		{
			command: "SRANDMEMBER none",
			example: []string{"SRANDMEMBER", "none", "-134217729"},
			same:    noneAndRefused,
			why:     "Sigrun refuses to return more than 2^27 random elements, whatever the key holds",
		},
		{
			command: "ZRANDMEMBER none",
			example: []string{"ZRANDMEMBER", "none", "-134217729"},
			same:    noneAndRefused,
			why:     "Sigrun refuses to return more than 2^27 random elements, whatever the key holds",
		},
		{
			command: "HRANDFIELD none",
			example: []string{"HRANDFIELD", "none", "-134217729"},
			same:    noneAndRefused,
			why:     "Sigrun refuses to return more than 2^27 random elements, whatever the key holds",
		},
		{
			command:  "OBJECT ENCODING",
			first:    []string{"EVAL", wrappers[0], "0", "SET", "a", "10"},
			example:  []string{"OBJECT", "ENCODING", "a"},
			same:     textAndNumber,
			scripted: true,
			why:      "Valkey stores a number as text if a script holds it, until the key is written again",
		},
		{
			command:  "DEBUG OBJECT",
			first:    []string{"EVAL", wrappers[0], "0", "SET", "a", "10"},
			example:  []string{"DEBUG", "OBJECT", "a"},
			same:     textAndNumber,
			scripted: true,
			why:      "as OBJECT ENCODING",
		},
		{
			command: "CONFIG SET",
			example: []string{"CONFIG", "SET", "maxmemory-policy", "nope"},
			same:    sameButAddedPolicies,
			why:     "the error for an unknown eviction policy also lists those that Valkey lacks",
		},
		{
			command: "MODULE LIST",
			example: []string{"MODULE", "LIST"},
			same:    bothArrays,
			why:     "Valkey lists its Lua engine as a module; Sigrun lists its built-in module types",
		},
	},
)

// helpDifferences are the HELP texts of containers.
func helpDifferences(containers ...string) []difference {
	var list []difference
	for _, container := range containers {
		list = append(list, difference{
			command: container + " HELP",
			example: []string{container, "HELP"},
			same:    bothHelp,
			why:     "Sigrun words its own help texts, which describe its own behaviour",
		})
	}
	return list
}

// zeroDifferences are the commands that show scores, each with an example.
func zeroDifferences(examples ...string) []difference {
	var list []difference
	for _, example := range examples {
		args := strings.Fields(example)
		list = append(list, difference{
			command: args[0],
			first:   []string{"ZADD", "z", "-0", "a", "-0", longText},
			example: args,
			same:    sameButSignOfZero,
			why:     "Valkey shows a score of -0 with its sign only in large sets; Sigrun never shows the sign",
		})
	}
	return list
}

func sameButSignOfZero(peer, ours testkit.Reply) bool {
	return sameShape(peer, ours) && (peer.Text == ours.Text || peer.Text == "-0" && ours.Text == "0") &&
		slices.EqualFunc(peer.Elems, ours.Elems, sameButSignOfZero)
}

func sameButAddedPolicies(peer, ours testkit.Reply) bool {
	const added = ", volatile-lrm, allkeys-lrm, volatile-adaptive, allkeys-adaptive"
	listsPolicies := peer.IsError() && strings.HasSuffix(peer.Text, "allkeys-random, noeviction")
	return listsPolicies && ours.Kind == peer.Kind && ours.Text == peer.Text+added
}

func bothArrays(peer, ours testkit.Reply) bool {
	return peer.Kind == testkit.Array && ours.Kind == testkit.Array
}

// textAndNumber wants replies that are the same but for the encoding of a number.
func textAndNumber(peer, ours testkit.Reply) bool {
	number := strings.Replace(peer.Text, "embstr", "int", 1)
	stable := func(text string) string { return debugObject.ReplaceAllString(text, "") }
	return number != peer.Text && stable(number) == stable(ours.Text)
}

func noneAndSome(peer, ours testkit.Reply) bool {
	return bothArrays(peer, ours) && len(peer.Elems) == 0 && len(ours.Elems) > 0
}

func noneAndRefused(peer, ours testkit.Reply) bool {
	return peer.Kind == testkit.Array && len(peer.Elems) == 0 && ours.Text == "ERR value is out of range"
}

// manyStars is a pattern that matches nothing but long runs of one letter.
var manyStars = strings.Repeat("*a", 1_100)

// bothHelp wants lines of status replies that begin with the same usage.
func bothHelp(peer, ours testkit.Reply) bool {
	return bothArrays(peer, ours) && len(ours.Elems) > 1 &&
		sameTree(peer.Elems[0], ours.Elems[0]) &&
		!slices.ContainsFunc(ours.Elems, func(line testkit.Reply) bool { return line.Kind != testkit.Status })
}

// notYet names commands of the grammar that are still to come, "CLIENT TRACKING"
// or a whole "ACL". Streams and scripts do without them. TestNotYet fails once one
// of them is there, and for any other that is not.
var notYet []string

// momentary names commands whose reply may differ once, provided that it matches when
// the conversation is repeated. They report time or background work in a way that no
// rule covers. For any other command, a single difference is a timing-dependent bug.
var momentary = []struct{ command, why string }{
	{"CLIENT LIST", "another connection's reply may still be in flight, which shows in oll, omem and events"},
}

// isMomentary reports whether momentary has the command of a call, which may be
// nil.
func isMomentary(call []string) bool {
	return slices.ContainsFunc(momentary, func(m struct{ command, why string }) bool { return calls(call, m.command) })
}

// isThere reports whether the command of a call is not listed in notYet.
func isThere(args []string) bool {
	return !slices.ContainsFunc(notYet, func(name string) bool { return calls(args, name) })
}

// there is g without the commands that are still to come.
func (g *group) there() *group {
	missing := func(c command) bool { return !isThere(strings.Fields(c.name)) }
	left := *g
	left.commands = slices.DeleteFunc(slices.Clone(g.commands), missing)
	left.beside = slices.DeleteFunc(slices.Clone(g.beside), missing)
	return &left
}
