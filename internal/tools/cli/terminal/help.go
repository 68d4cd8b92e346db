package terminal

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/tools/cli/pretty"
	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/cli/syntax"
)

// ownCommands describes the commands that the shell runs itself.
func ownCommands() syntax.Docs {
	return syntax.Docs{
		{Name: "help", Summary: "Explains a command, or lists a @group."},
		{Name: "clear", Summary: "Clears the screen."},
		{Name: "exit", Summary: "Leaves the cli."},
		{Name: "connect", Summary: "Goes to another server.", Syntax: "host port:int"},
		{
			Name:    ":set",
			Summary: "Switches hints, pretty, pager, confirm, scan or production on, or off with the prefix no.",
		},
	}
}

// Help implements shell.Console.
func (t *Terminal) Help(topic []string) {
	if len(topic) == 0 {
		t.output.page(shell.Banner() + "\n" + shell.Overview)
		return
	}
	p := printer()
	var b strings.Builder
	found := slices.Concat(ownCommands(), t.server.docs).About(topic)
	switch len(found) {
	case 0:
		b.WriteString("There is no such command or group.\n")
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
		{"example:", syntax.Example(s)},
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
