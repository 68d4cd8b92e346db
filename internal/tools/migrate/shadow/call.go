package shadow

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// call is a sampled command, with what the catalog knows about it.
type call struct {
	remote.Call
	name  string        // in lower case; "xinfo|stream" for a subcommand
	spec  *command.Spec // nil if the catalog lacks the command, or has another arity
	keys  []string
	slots []int // of the keys, without repeats
	node  int   // the index in Options.New of the owner of the first key
}

func (r *run) newCall(parsed remote.Call) *call {
	c := &call{Call: parsed, name: strings.ToLower(string(parsed.Argv[0]))}
	spec := command.Select(builtin.CommandsByName()[c.name], c.Argv)
	if spec == nil {
		return c
	}
	c.name = spec.Name
	if !spec.ArityOK(len(c.Argv)) {
		return c
	}
	c.spec = spec

	positions, err := spec.AppendKeys(c.Argv, nil)
	if err != nil || len(positions) == 0 {
		return c
	}
	for _, at := range positions {
		c.keys = append(c.keys, string(c.Argv[at.Index]))
		c.slots = append(c.slots, hashslot.Slot(c.Argv[at.Index]))
	}
	c.node = slices.IndexFunc(r.New, func(n *deployment.Primary) bool { return n.Slots.Has(c.slots[0]) })
	slices.Sort(c.slots)
	c.slots = slices.Compact(c.slots)
	return c
}

func (c *call) isRead() bool {
	return c.spec != nil && c.spec.Is(command.ReadOnly) && !c.spec.RunsScript()
}

func (c *call) command() remote.Command {
	words := make(remote.Command, len(c.Argv))
	for i, arg := range c.Argv {
		words[i] = string(arg)
	}
	return words
}

// identity is the same for calls that are the same command line in the same database.
func (c *call) identity() string { return fmt.Sprintf("%d %q", c.DB, c.Argv) }

// String returns an abbreviation for the report. MONITOR does not hide every password, so only commands on keys keep
// their arguments, and MIGRATE does not.
func (c *call) String() string {
	const maxArgs = 12
	if len(c.keys) == 0 || c.name == "migrate" {
		return displayName(c.name)
	}
	text := strings.ToUpper(string(c.Argv[0]))
	for i, arg := range c.Argv[1:] {
		if i == maxArgs {
			return text + " ..."
		}
		text += " " + quote(string(arg))
	}
	return text
}

func displayName(name string) string { return strings.ToUpper(strings.ReplaceAll(name, "|", " ")) }

// quote quotes the beginning of a key or value.
func quote(text string) string {
	const maxBytes = 100
	if len(text) > maxBytes {
		return fmt.Sprintf("%q... (%d bytes)", text[:maxBytes], len(text))
	}
	return fmt.Sprintf("%q", text)
}
