package terminal

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/reference"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/syntax"
)

// ownCommands describes the commands that the shell runs itself.
func ownCommands() syntax.Docs {
	return syntax.Docs{
		{Name: "help", Summary: "Explains a command or a setting, or lists a @group."},
		{Name: "clear", Summary: "Clears the screen."},
		{Name: "exit", Summary: "Leaves the cli."},
		{Name: "connect", Summary: "Goes to another server.", Syntax: "host port:int"},
		{
			Name:    ":set",
			Summary: "Turns on hints, pretty, pager, confirm, scan or production. The prefix no turns one off.",
		},
	}
}

// helpTopics returns the groups and settings as if they were commands, so that they complete after "help".
func helpTopics() syntax.Docs {
	topics := syntax.Docs{{Name: "@settings", Summary: "Settings"}, {Name: "@sigrun", Summary: "Sigrun's own settings"}}
	for _, g := range reference.Groups() {
		topics = append(topics, &command.Spec{Name: "@" + g.Name, Summary: g.Title})
	}
	for _, s := range reference.Settings() {
		topics = append(topics, &command.Spec{Name: s.Name})
	}
	return topics
}

// Help implements shell.Console.
func (t *Terminal) Help(topic []string) {
	if len(topic) == 0 {
		t.output.page(shell.Banner(t.session) + "\n" + shell.Overview)
		return
	}
	p := printer()
	width, _ := screenSize()
	manual := reference.Terminal{Width: width - 1, Paint: func(s string) string { return p.Paint(pretty.Yellow, s) }}
	if text := manual.Help(strings.Join(topic, " ")); text != "" {
		t.output.page(text)
		return
	}

	// What remains are the commands of the shell, and those that only the connected server has.
	var b strings.Builder
	found := slices.Concat(ownCommands(), t.server.docs).About(topic)
	switch len(found) {
	case 0:
		b.WriteString("There is no such command, setting or group.\n")
	case 1:
		explain(&b, p, found[0])
	default:
		for _, s := range found {
			title := fmt.Sprintf("%-18s", pretty.Escape(syntax.Title(s), ""))
			fmt.Fprintf(&b, "%s %s\n", p.Paint(pretty.Bold, title), pretty.Escape(s.Summary, ""))
		}
	}
	t.output.page(b.String())
}

// explain writes the help for one command.
func explain(b *strings.Builder, p pretty.Printer, s *command.Spec) {
	for _, row := range []struct{ label, text string }{
		{"syntax:", syntax.Title(s) + " " + syntax.Synopsis(s)},
		{"summary:", s.Summary},
		{"cost:", s.Complexity},
		{"prefer:", s.ReplacedBy},
		{"since:", s.Since},
		{"group:", string(s.Group)},
	} {
		if row.text != "" {
			label := p.Paint(pretty.Yellow, fmt.Sprintf("%-8s", row.label))
			fmt.Fprintf(b, "%s %s\n", label, pretty.Escape(row.text, ""))
		}
	}
}
