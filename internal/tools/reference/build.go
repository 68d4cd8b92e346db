package reference

import (
	"cmp"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
	"sigrun/internal/tools/shared/syntax"
)

//go:embed text
var coreText embed.FS

var load = sync.OnceValue(func() *manual { return build(readFiles()) })

// readFiles parses the text of the core and of the modules.
func readFiles() (files []*file) {
	sources := []embed.FS{coreText}
	for _, m := range builtin.All() {
		sources = append(sources, m.Reference)
	}
	for _, source := range sources {
		names, _ := fs.Glob(source, "*/*.txt") // the pattern is valid
		for _, name := range names {
			text, _ := source.ReadFile(name) // an embedded file is always readable
			sections, err := parse(string(text))
			if err != nil {
				panic(fmt.Sprintf("BUG: %s:%v", name, err))
			}
			files = append(files, &file{strings.TrimSuffix(path.Base(name), ".txt"), sections})
		}
	}
	return files
}

// manual is the text, joined with the tables. It leaves out what only one of them has; the tests report that.
type manual struct {
	groups   []Group
	commands []Command
	settings []Setting
	errors   []Error

	specs   map[string]*command.Spec // keyed by Command.Name
	entries map[string]entry         // keyed by Command.Name
	setups  map[string]string        // setup name → description
}

// entry is a section with the file that it stands in.
type entry struct {
	*section
	file *file
}

func build(files []*file) *manual {
	m := &manual{specs: map[string]*command.Spec{}, entries: map[string]entry{}, setups: map[string]string{}}
	for _, f := range files {
		for _, s := range f.sections {
			m.add(entry{s, f})
		}
	}
	for _, spec := range builtin.Commands() {
		name := syntax.Title(spec)
		m.specs[name] = spec
		for _, sub := range spec.Sub {
			m.specs[syntax.Title(sub)] = sub
			e, hasText := m.entries[syntax.Title(sub)]
			if hasText && m.entries[name].section == nil {
				m.entries[name] = entry{&section{name: name}, e.file}
			}
		}
	}

	members := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(m.specs)) {
		if e, hasText := m.entries[name]; hasText {
			m.commands = append(m.commands, m.describe(e))
			members[e.file.name] = append(members[e.file.name], name)
		}
	}
	for i, g := range m.groups {
		m.groups[i].Commands = members[g.Name]
	}
	return m
}

func (m *manual) add(e entry) {
	switch e.kind {
	case "":
		m.entries[e.name] = e
	case "group":
		m.groups = append(m.groups, Group{Name: e.file.name, Title: e.name, Remarks: e.remarks})
	case "setup":
		m.setups[e.name] = e.remarks
	case "errors":
		m.errors = append(m.errors, e.errors()...)
	case "settings":
		for _, o := range e.options {
			for _, name := range o.names {
				if id, found := config.Lookup(name); found {
					m.settings = append(m.settings, describeSetting(id, e.name, o.text))
				}
			}
		}
	}
}

func describeSetting(id config.ID, group, text string) Setting {
	s := Setting{
		Name: id.Name(), Group: group, Text: text, Default: id.Default(), Alias: id.Alias(), Change: "at run time",
		Own: id.Own(), NoEffect: !id.Effective(),
	}
	s.Type, s.Values = id.Domain()
	switch {
	case id.Flags()&config.Immutable != 0:
		s.Change = "only at startup"
	case id.Flags()&config.Protected != 0:
		s.Change = "at run time, if `enable-protected-configs` allows it"
	}
	return s
}

func (m *manual) describe(e entry) Command {
	spec := m.specs[e.name]
	c := Command{
		Name: e.name, Group: e.file.name, Syntax: synopsis(e.name, spec.Arguments()),
		Summary: spec.Summary, Remarks: e.remarks, Cost: spec.Complexity, Categories: categories(spec),
		Since: spec.Since, ReplacedBy: spec.ReplacedBy,
		Options: m.options(e), Errors: e.errors(), ExampleNote: e.untested,
	}
	for _, sub := range spec.Sub {
		c.Subcommands = append(c.Subcommands, syntax.Title(sub))
	}
	for _, model := range m.lineage(e) {
		if c.Reply == "" {
			c.Reply, c.RESP3 = model.reply, model.resp3
		}
		if model != e && len(model.failures) > 0 {
			c.ErrorsLike = cmp.Or(c.ErrorsLike, model.name)
		}
	}
	if len(e.steps) > 0 {
		c.ExampleNote = m.setups[e.setupName()]
		for _, x := range e.example() {
			c.Example = append(c.Example, x.Step)
		}
	}
	return c
}

func categories(spec *command.Spec) string {
	var names []string
	for _, c := range command.CategoryNames {
		if spec.Categories&c.Category != 0 {
			names = append(names, "@"+c.Name)
		}
	}
	return strings.Join(names, " ")
}

// lineage returns e and the chain of entries that it inherits from through "like" headings.
func (m *manual) lineage(e entry) (all []entry) {
	for e.section != nil && !slices.Contains(all, e) {
		all = append(all, e)
		e = m.entries[e.like]
	}
	return all
}

// options explains the words of a command's syntax. Words with the same explanation share an Option.
func (m *manual) options(e entry) (options []Option) {
	position := map[*option]int{}
	for _, word := range appendWords(nil, m.specs[e.name].Arguments()) {
		o := m.explanation(e, word)
		if i, seen := position[o]; seen {
			options[i].Name += ", " + word
		} else if o != nil {
			position[o] = len(options)
			options = append(options, Option{word, o.text})
		}
	}
	return options
}

// explanation looks for a word in the lineage of e, and then among the options of its group. It may return nil.
func (m *manual) explanation(e entry, word string) *option {
	var candidates []*option
	for _, model := range m.lineage(e) {
		candidates = append(candidates, model.options...)
	}
	candidates = append(candidates, e.file.sections[0].options...)
	o, _ := find(candidates, func(o *option) bool { return slices.Contains(o.names, word) })
	return o
}

func (e entry) setupName() string { return cmp.Or(e.setup, e.file.sections[0].setup) }

// example returns e's example steps, preceded by the steps of each "data" section that they mention.
func (e entry) example() (steps []*exchange) {
	var words []string
	for _, x := range e.steps {
		words = append(words, strings.Fields(x.Command)...)
	}
	for _, s := range e.file.sections {
		if s.kind == "data" && slices.Contains(words, s.name) {
			steps = append(steps, s.steps...)
		}
	}
	return append(steps, e.steps...)
}

func (e entry) errors() (all []Error) {
	for _, x := range e.failures {
		all = append(all, Error{x.Reply, x.cause})
	}
	return all
}
