package terminal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/reeflective/readline"

	"sigrun/internal/command"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/syntax"
)

// Completion has two sources. Keywords come from the syntax of the command. Keys, indexes and other names come
// from the server, which is asked only for the kind of name that the next argument takes. A scan may end early, and a
// note then says that there may be more.

// collection says how to list the keys of a group of commands, and the elements of such a key.
type collection struct {
	group   command.Group
	keyType string // for SCAN … TYPE
	scan    string // the command that lists a key's elements; "" if there is none
	stride  int    // how many values that command returns for each element
}

var collections = []collection{
	{group: "hash", keyType: "hash", scan: "HSCAN", stride: 2},
	{group: "set", keyType: "set", scan: "SSCAN", stride: 1},
	{group: "sorted-set", keyType: "zset", scan: "ZSCAN", stride: 2},
	{group: "geo", keyType: "zset", scan: "ZSCAN", stride: 2},
	{group: "list", keyType: "list"},
	{group: "stream", keyType: "stream"},
	{group: "array", keyType: "array"},
	{group: "pathhash", keyType: "pathhash"},
}

// complete answers the Tab key. Nothing else makes the editor scan.
func (e *editor) complete(line []rune, cursor int) readline.Completions {
	text := lastCommand(string(line[:cursor]))
	a := e.analyse(text)
	if e.kind != commandInput || a.Pipe > 0 {
		return readline.Completions{}
	}

	_, partial := a.Finished()
	typed := "" // the partial word as typed, with its quotes
	if a.Typing {
		typed = text[a.Spans[len(a.Spans)-1].Start:]
	}

	var found []readline.Completion
	offer := func(word, summary string) {
		if rest, ok := strings.CutPrefix(word, partial); ok {
			found = append(found, readline.Completion{
				Value:       completeWord(typed, rest) + " ",
				Display:     pretty.Escape(word, ""),
				Description: pretty.Escape(summary, ""),
			})
		}
	}

	for _, k := range a.before.Keywords(partial) {
		if partial != strings.ToUpper(partial) { // keep to the case that the user types
			k.Text = strings.ToLower(k.Text)
		}
		offer(partial+k.Text[min(len(partial), len(k.Text)):], k.Summary)
	}

	names, complete := e.names(a, partial)
	for _, name := range names {
		offer(name, "")
	}
	width, height := screenSize()
	menu := fitMenu(found, width, max(2, height/2))
	completions := readline.CompleteRaw(menu)
	completions.PREFIX = typed
	switch {
	case !complete:
		e.note = "there may be more: the scan was incomplete"
	case len(menu) < len(found):
		e.note = fmt.Sprintf("%d of %d: type more to narrow them", len(menu), len(found))
	}
	return completions
}

// fitMenu drops the descriptions, and then candidates, until the menu fits in the given number of rows. It keeps the
// first and the last candidate, which preserves the common prefix.
func fitMenu(all []readline.Completion, width, rows int) []readline.Completion {
	if len(all) <= rows {
		return all
	}
	slices.SortFunc(all, func(a, b readline.Completion) int { return strings.Compare(a.Value, b.Value) })
	widest := 0
	for i := range all {
		all[i].Description = ""
		widest = max(widest, len(all[i].Display))
	}

	const padding = 3 // between columns
	columns := max(1, width/(widest+padding))
	room := min(len(all), rows*columns)
	return append(all[:room-1], all[len(all)-1])
}

// completeWord appends text to a word as it was typed, and closes its quote.
//
// The text is any name from the server, so it may need escapes, which only double quotes allow. An open single quote is
// then closed first, and the rest follows in double quotes.
func completeWord(typed, text string) string {
	escaped := pretty.Escape(text, `"\`)
	if syntax.Parse(typed).Open {
		inDoubleQuotes := !syntax.Parse(typed + `"`).Open
		if inDoubleQuotes {
			return typed + escaped + `"`
		}
		if escaped == text && !strings.Contains(text, "'") {
			return typed + text + "'"
		}
		typed += "'" // single quotes cannot hold the rest
	}

	needsQuotes := escaped != text || strings.ContainsAny(text, " '|") || typed+text == ""
	if needsQuotes {
		return typed + `"` + escaped + `"`
	}
	return typed + text
}

// names returns the keys, fields, members, indexes or settings that fit the next argument. complete is false if a scan
// has not reached its end.
func (e *editor) names(a analysis, prefix string) (names []string, complete bool) {
	m := a.before
	if e.prefs.NoScan || m.Command == nil {
		return nil, true
	}
	var kind collection
	if i := slices.IndexFunc(collections, func(c collection) bool { return c.group == m.Command.Group }); i >= 0 {
		kind = collections[i]
	}

	key := slices.Index(m.Roles, syntax.Key)
	for _, arg := range m.Values() {
		isElement := arg.Name == "field" || strings.HasPrefix(arg.Name, "member")
		switch {
		case m.IsIndex(arg):
			return e.server.ask("FT._LIST").Texts(), true
		case arg.Type == command.ArgKey && kind.keyType != "":
			return e.server.scan([]string{"SCAN"}, prefix, 1, "TYPE", kind.keyType)
		case arg.Type == command.ArgKey:
			return e.server.scan([]string{"SCAN"}, prefix, 1)
		case isElement && kind.scan != "" && key >= 0:
			return e.server.scan([]string{kind.scan, a.Words[key]}, prefix, kind.stride)
		case arg.Name == "parameter" && strings.HasPrefix(m.Command.Name, "config|"):
			for setting := range slices.Chunk(e.server.ask("CONFIG", "GET", prefix+"*").Elems, 2) {
				names = append(names, setting[0].Text)
			}
			return names, true
		}
	}
	return nil, true
}
