package reference

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/syntax"
)

// sections returns the sections of the given kinds, from all files.
func sections(kinds ...string) (found []entry) {
	for _, f := range files {
		for _, s := range f.sections {
			if slices.Contains(kinds, s.kind) {
				found = append(found, entry{s, f})
			}
		}
	}
	return found
}

func needAllModules(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	testkit.NeedModule(t, "timeseries")
}

func TestEveryCommandHasText(t *testing.T) {
	m := build(files)
	for name, spec := range m.specs {
		e, found := m.entries[name]
		if !found {
			t.Errorf("%s has no section; source.go explains how to write one", name)
			continue
		}
		if spec.Module == nil && e.file.name != string(spec.Group) {
			t.Errorf("%s belongs in %s.txt", name, spec.Group)
		}
		if len(spec.Sub) > 0 && !spec.ArityOK(1) {
			continue // only its subcommands can run
		}
		c := m.describe(e)
		if c.Reply == "" {
			t.Errorf("%s has no reply", name)
		}
		hasExample := slices.ContainsFunc(c.Example, func(s Step) bool { return s.calls(name) })
		if hasExample == (e.untested != "") {
			t.Errorf("%s needs either an example that calls it, or the reason why it is untested", name)
		}
		for _, word := range appendWords(nil, spec.Arguments()) {
			isKeyword := word == strings.ToUpper(word)
			if isKeyword && m.explanation(e, word) == nil {
				t.Errorf("%s does not explain %s", name, word)
			}
		}
	}
}

func TestTextNamesWhatExists(t *testing.T) {
	m := build(files)
	for _, e := range sections("", "errors") {
		switch {
		case e.setupName() != "" && setups[e.setupName()] == nil:
			t.Errorf("%s: there is no setup %s", e.name, e.setupName())
		case e.kind == "errors":
		case m.specs[e.name] == nil:
			t.Errorf("%s is no command", e.name)
		case m.entries[e.name] != e:
			t.Errorf("%s has two sections", e.name)
		case e.like != "" && m.specs[e.like] == nil:
			t.Errorf("%s is like %s, which is no command", e.name, e.like)
		}
	}
	described, started := slices.Sorted(maps.Keys(m.setups)), slices.Sorted(maps.Keys(setups))
	if !slices.Equal(described, started) {
		t.Errorf("the text has the setups %v, and the tests %v", described, started)
	}
}

func TestAllTextIsShown(t *testing.T) {
	m := build(files)
	words, steps := map[*option][]string{}, map[*exchange]bool{}
	for _, c := range m.commands {
		e := m.entries[c.Name]
		for _, word := range appendWords(nil, m.specs[c.Name].Arguments()) {
			o := m.explanation(e, word)
			words[o] = append(words[o], word)
		}
		for _, x := range e.example() {
			steps[x] = true
		}
	}
	for _, e := range sections("", "group") {
		for _, o := range e.options {
			for _, name := range o.names {
				if !slices.Contains(words[o], name) {
					t.Errorf("%s explains %s, which no syntax needs", e.name, name)
				}
			}
		}
	}
	for _, e := range sections("data") {
		if !steps[e.steps[0]] {
			t.Errorf("no example in %s.txt uses the data %s", e.file.name, e.name)
		}
	}
}

// The cli marks a line as a mistake if it does not fit the syntax.
func TestExamplesFitTheSyntax(t *testing.T) {
	placeholder := regexp.MustCompile(`<[\w-]+>`)
	for _, e := range sections("", "data") {
		for _, x := range e.steps {
			words := syntax.Parse(placeholder.ReplaceAllString(x.Command, "1")).Words
			if m := syntax.Docs(builtin.Commands()).Match(words); m.Problem != "" {
				t.Errorf("%s does not fit the syntax: %s", x.Command, m.Problem)
			}
		}
	}
}

func TestEverySettingHasText(t *testing.T) {
	texts := map[string]int{}
	for _, e := range sections("settings") {
		for _, o := range e.options {
			for _, name := range o.names {
				texts[name]++
			}
		}
	}
	for _, id := range config.All() {
		if n := texts[id.Name()]; n != 1 {
			t.Errorf("the setting %s has %d texts; it needs one, in settings.txt or in its module", id.Name(), n)
		}
		delete(texts, id.Name())
	}
	for name := range texts {
		t.Errorf("%s is no setting", name)
	}
}

func TestParseRefusesMalformedLines(t *testing.T) {
	for _, text := range []string{"\nreply OK.", "# GET\n  OK", "# GET\n- NX", "# GET\n! GET"} {
		if _, err := parse(text); err == nil || !strings.HasPrefix(err.Error(), "2: ") {
			t.Errorf("parse(%q) = %v, want an error for line 2", text, err)
		}
	}
}

func TestSynopsis(t *testing.T) {
	for name, want := range map[string]string{
		"TIME":            "TIME",
		"MSET":            "MSET (key value) ...",
		"LMPOP":           "LMPOP numkeys key ... (LEFT | RIGHT) [COUNT count]",
		"BITFIELD_RO":     "BITFIELD_RO key [GET encoding offset] ...",
		"FLUSHDB":         "FLUSHDB [ASYNC | SYNC]",
		"SENTINEL CONFIG": "SENTINEL CONFIG (SET (parameter value) ... | GET parameter ...)",
	} {
		if c, _ := LookupCommand(name); c.Syntax != want {
			t.Errorf("got %s, want %s", c.Syntax, want)
		}
	}
}

func TestHelp(t *testing.T) {
	for topic, want := range map[string]string{
		"blmove":            `timeout: In seconds.*reply: +The element.*> RPUSH jobs.*ACL: +@write @list`,
		"rpop":              `errors: +See also those of LPOP`,
		"config|get":        `^syntax: +CONFIG GET parameter.*RESP3: +A map`,
		"config":            `^CONFIG GET +Reads`,
		"save":              `^syntax: +SAVE.*setting: save.*type: +words`,
		"SLAVE-PRIORITY":    `^setting: replica-priority.*0 to 2147483647.*default: 100.*at run time.*alias: +slave-`,
		"unixsocketperm":    `octal.*0 to 777.*only at startup`,
		"maxmemory-clients": `size or percentage\nvalues: +0 or more`,
		"audit-events":      `does not have it.*choices.*none, auth.*enable-protected-configs`,
		"mptcp":             `no effect in Sigrun.\ntype: +boolean`,
		"@JSON":             `JSON.ARRAPPEND +Appends`,
		"@blocking":         `^BLMOVE `,
		"@settings":         `Quorum groups +quorum-members`,
		"@":                 `@hash.*@search`,
		"nothing":           `^$`,
		"@nothing":          `^$`,
	} {
		if got := (Terminal{}).Help(topic); !regexp.MustCompile("(?s)" + want).MatchString(got) {
			t.Errorf("help %s does not match %s:\n%s", topic, want, got)
		}
	}
}

func TestWrappingIgnoresColours(t *testing.T) {
	narrow := Terminal{Width: 20, Paint: func(label string) string { return "<<" + label + ">>" }}
	const want = "<<reply:>>   One two six\n           ten.\n         More.\n"
	if got := narrow.field("reply:", "", "One two six ten.", "More."); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
