package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Terminal renders the reference as lines of text. The zero value wraps no lines, and has no colours.
type Terminal struct {
	Width int                 // in columns; examples and long words may run over
	Paint func(string) string // highlights a label; may be nil
}

// labelWidth is the column in which the text after a label begins.
const labelWidth = 9

// Help explains a topic: a command, a setting, "@group", "@category" of ACLs, "@settings", "@sigrun" for its own
// settings, or "@" for the list of groups. A word such as "save" gets both its command and its setting.
// The result is empty for an unknown topic.
func (t Terminal) Help(topic string) string {
	if name, isGroup := strings.CutPrefix(topic, "@"); isGroup {
		return t.list(strings.ToLower(name))
	}
	var parts []string
	if c, found := LookupCommand(topic); found {
		parts = append(parts, t.Command(c))
	}
	if s, found := LookupSetting(topic); found {
		parts = append(parts, t.Setting(s))
	}
	return strings.Join(parts, "\n")
}

// Topics returns the commands, settings and groups that Help explains.
func Topics() []string {
	topics := []string{"@settings", "@sigrun"}
	for _, c := range Commands() {
		topics = append(topics, c.Name)
	}
	for _, s := range Settings() {
		topics = append(topics, s.Name)
	}
	for _, g := range Groups() {
		topics = append(topics, "@"+g.Name)
	}
	return topics
}

// Command renders a command.
func (t Terminal) Command(c Command) string {
	if c.Reply == "" {
		return t.summaries(c.Subcommands)
	}
	var options, errors, example []string
	for _, o := range c.Options {
		options = append(options, o.Name+": "+o.Text)
	}
	for _, e := range c.Errors {
		errors = append(errors, "`"+e.Message+"`: "+e.Cause)
	}
	if c.ErrorsLike != "" {
		errors = append(errors, "See also those of "+c.ErrorsLike+".")
	}
	for _, step := range c.Example {
		example = append(example, "> "+step.Command, step.Reply)
	}
	unwrapped := Terminal{Paint: t.Paint} // so that a command can be copied
	return t.field("syntax:", c.Syntax) +
		t.field("summary:", c.Summary, c.Remarks) +
		t.field("options:", options...) +
		t.field("reply:", c.Reply) +
		t.field("RESP3:", c.RESP3) +
		t.field("errors:", errors...) +
		unwrapped.field("example:", example...) +
		t.field("note:", c.ExampleNote) +
		t.field("cost:", c.Cost) +
		t.field("prefer:", c.ReplacedBy) +
		t.field("ACL:", c.Categories) +
		t.field("since:", c.Since) +
		t.field("group:", c.Group) +
		t.summaries(c.Subcommands)
}

// Setting renders a setting.
func (t Terminal) Setting(s Setting) string {
	return t.field("setting:", s.Name) +
		t.field("summary:", s.Text) +
		t.field("note:", s.notes()...) +
		t.field("type:", s.Type) +
		t.field("values:", s.Values) +
		t.field("default:", cmp.Or(s.Default, `""`)) +
		t.field("change:", s.Change) +
		t.field("alias:", s.Alias)
}

func (s Setting) notes() (notes []string) {
	if s.NoEffect {
		notes = append(notes, "It has no effect in Sigrun.")
	}
	if s.Own {
		notes = append(notes, "Plain Valkey 9.1 does not have it.")
	}
	return notes
}

// list renders the topic "@name".
func (t Terminal) list(name string) string {
	if g, found := LookupGroup(name); found {
		return t.row("", 0, g.Remarks) + "\n" + t.summaries(g.Commands)
	}
	var names []string
	switch name {
	case "":
		for _, g := range Groups() {
			names = append(names, "@"+g.Name)
		}
		return t.field("groups:", strings.Join(names, " "))
	case "settings":
		return t.settingNames()
	case "sigrun":
		for _, s := range Settings() {
			if s.Own && !s.NoEffect {
				names = append(names, s.Name)
			}
		}
		return t.Flags(names)
	}
	for _, c := range Commands() {
		if slices.Contains(strings.Fields(c.Categories), "@"+name) {
			names = append(names, c.Name)
		}
	}
	return t.summaries(names)
}

// Flags renders settings as options of the command line, each with its first sentence and its default. They must exist.
func (t Terminal) Flags(names []string) string {
	const column = 22
	var b strings.Builder
	for _, name := range names {
		s, found := LookupSetting(name)
		if !found {
			panic("BUG: there is no setting " + name)
		}
		text, _, _ := strings.Cut(s.Text, ". ")
		text = strings.TrimSuffix(text, ".") + "."
		if s.Default != "" {
			text += " Default: " + s.Default
		}
		b.WriteString(t.row("  --"+name+"  ", column, text))
	}
	return b.String()
}

// settingNames lists the settings that have an effect, by group.
func (t Terminal) settingNames() string {
	var titles []string
	names := map[string][]string{}
	for _, s := range Settings() {
		if !s.NoEffect {
			titles = append(titles, s.Group)
			names[s.Group] = append(names[s.Group], s.Name)
		}
	}
	var b strings.Builder
	for _, title := range slices.Compact(titles) {
		b.WriteString(t.row(title, 2*labelWidth, strings.Join(names[title], " ")))
	}
	return b.String()
}

func (t Terminal) summaries(names []string) string {
	longest := 0
	for _, name := range names {
		longest = max(longest, len(name))
	}
	var b strings.Builder
	for _, name := range names {
		c, _ := LookupCommand(name)
		b.WriteString(t.row(name, longest+2, c.Summary))
	}
	return b.String()
}

// field renders the paragraphs that are not empty, with the label before the first.
func (t Terminal) field(label string, paragraphs ...string) string {
	var b strings.Builder
	for _, text := range paragraphs {
		if text != "" {
			b.WriteString(t.row(label, labelWidth, text))
			label = ""
		}
	}
	return b.String()
}

// row renders a label, and text from the column indent on. Its further lines are indented a little more.
func (t Terminal) row(label string, indent int, text string) string {
	const hanging = 2
	column := max(indent, len(label))
	padding := column - len(label)
	if t.Paint != nil && label != "" {
		label = t.Paint(label)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s%*s", label, padding, "")
	for i, word := range strings.Split(text, " ") {
		width := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case t.Width > 0 && column+1+width > t.Width:
			column = indent + hanging
			fmt.Fprintf(&b, "\n%*s", column, "")
		default:
			column++
			b.WriteByte(' ')
		}
		b.WriteString(word)
		column += width
	}
	return b.String() + "\n"
}
