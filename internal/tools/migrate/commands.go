package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// commandTable holds replies of COMMAND INFO by name. It is empty if the server would not say.
type commandTable map[string]client.Reply

// Positions in an element of COMMAND INFO.
const (
	flagsIndex       = 2
	subcommandsIndex = 9
)

func (t commandTable) lacks(name string) bool { return t[name].Nil }
func (t commandTable) has(name string) bool   { return len(t[name].Elems) > 0 }

// mayWrite reports whether a command has the flag "write", or is not described.
func (t commandTable) mayWrite(name string) bool {
	flags := t[name].At(flagsIndex).Texts()
	return !t.has(name) || slices.Contains(flags, "write")
}

// describeCommands asks a server about the named commands.
func describeCommands(ctx context.Context, c *remote.Conn, names []string) (commandTable, error) {
	table := commandTable{}
	if len(names) == 0 { // COMMAND INFO would list them all
		return table, nil
	}
	reply, err := c.Do(ctx, append(remote.Command{"COMMAND", "INFO"}, names...)...)
	if remote.Refused(err) {
		return table, nil
	}
	for i, name := range names {
		table[name] = reply.At(i)
	}
	return table, err
}

// ownReads are the commands that this tool runs on every server that has them.
var ownReads = []string{"hpexpiretime", "pexpiretime", "ft._list", "ft.config", "ft._definitions", "liftlimits"}

// missingCommands finds the commands that the source has run and that the target lacks. It returns
// those that only read. The others are gaps: the target would skip them, and refuse them later.
func missingCommands(ctx context.Context, p verify.Pair, gaps verify.Gaps) (reads []string, err error) {
	stats, err := p.Source.Info(ctx, "commandstats")
	if remote.Refused(err) {
		gaps["commands"] = fmt.Sprintf("Cannot tell which commands clients have used (%v).", err)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	used := slices.Sorted(maps.Keys(remote.Calls(stats)))

	dst, err := describeCommands(ctx, p.Target, withContainers(used))
	if err != nil {
		return nil, err
	}
	if len(dst) < len(used) {
		gaps["commands"] = "Cannot check whether the target supports the commands that clients have used."
	}

	missing := slices.DeleteFunc(used, func(name string) bool { return !dst.missing(name) })
	src, err := describeCommands(ctx, p.Source, missing)
	for _, name := range missing {
		shown := strings.ToUpper(name)
		isSubcommand := strings.Contains(name, "|")
		switch {
		case slices.Contains(ownReads, name):
		case src.mayWrite(name):
			gaps["command:"+shown] = "Clients have written with " + shown + ", which the target lacks."
		case !isSubcommand:
			reads = append(reads, shown)
		}
	}
	return reads, err
}

// withContainers returns names and the container of each subcommand among them: "xgroup" for "xgroup|create".
func withContainers(names []string) []string {
	all := slices.Clone(names)
	for _, name := range names {
		if container, _, isSubcommand := strings.Cut(name, "|"); isSubcommand {
			all = append(all, container)
		}
	}
	return all
}

// missing reports whether the server lacks a command or subcommand. The table must also describe a subcommand's
// container. Before Redis 7.0 a server does not list subcommands, so only the container is checked.
func (t commandTable) missing(name string) bool {
	container, _, _ := strings.Cut(name, "|")
	listsSubcommands := len(t[container].At(subcommandsIndex).Elems) > 0
	return t.lacks(container) || (listsSubcommands && t.lacks(name))
}
