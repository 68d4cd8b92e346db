package command

import "strings"

// Help replies with the help text of the running subcommand's container: a headline,
// then lines, then an entry for HELP itself. In lines, a usage starts at the margin and
// its description is indented by four spaces.
func (c *Ctx) Help(lines ...string) {
	name, _, _ := strings.Cut(c.Spec.Name, "|")
	c.W.Array(len(lines) + 3)
	c.W.SimpleString(strings.ToUpper(name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, line := range lines {
		c.W.SimpleString(line)
	}
	c.W.SimpleString("HELP")
	c.W.SimpleString("    Print this help.")
}

// ErrUsage is the answer to a subcommand that is not there, or has arguments that it
// doesn't take.
func (c *Ctx) ErrUsage() error {
	name, _, _ := strings.Cut(c.Spec.Name, "|")
	word := Text(c.Arg(1))
	return ReplyError("ERR unknown subcommand or wrong number of arguments for '" + word[:min(len(word), 128)] +
		"'. Try " + strings.ToUpper(name) + " HELP.")
}
