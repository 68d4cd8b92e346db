package migrate

import (
	"context"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// commandTable holds replies of COMMAND INFO by name. It is empty if the server would not say.
type commandTable map[string]remote.Reply

func (t commandTable) lacks(name string) bool { return t[name].Nil }
func (t commandTable) has(name string) bool   { return len(t[name].Elems) > 0 }

// mayWrite is also true for a command that is not described.
func (t commandTable) mayWrite(name string) bool {
	const flags = 2
	return !t.has(name) || slices.Contains(t[name].At(flags).Texts(), "write")
}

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
var ownReads = []string{"hpexpiretime", "pexpiretime", "ft._list", "ft._definitions", "liftlimits"}

// missingCommands finds the commands that the source has run and that the target lacks. It returns
// those that only read. The others are gaps: the target would skip them, and refuse them later.
func missingCommands(ctx context.Context, p verify.Pair, gaps verify.Gaps) (reads []string, err error) {
	stats, err := p.Source.Info(ctx, "commandstats")
	if err != nil {
		return nil, err
	}
	used := slices.Sorted(maps.Keys(remote.Calls(stats)))
	asked := slices.Clone(used)
	for _, name := range used {
		if container, _, isSubcommand := strings.Cut(name, "|"); isSubcommand {
			asked = append(asked, container)
		}
	}
	dst, err := describeCommands(ctx, p.Target, asked)
	if err != nil {
		return nil, err
	}
	if len(dst) < len(used) {
		gaps["commands"] = "The target does not say whether it has the commands that clients have used."
	}
	missing := slices.DeleteFunc(used, func(name string) bool { return !dst.misses(name) })
	src, err := describeCommands(ctx, p.Source, missing)
	for _, name := range missing {
		shown := strings.ToUpper(name)
		if src.mayWrite(name) && !slices.Contains(ownReads, name) {
			gaps["command:"+shown] = "Clients have written with " + shown + ", which the target lacks."
		} else if !slices.Contains(ownReads, name) && !strings.Contains(name, "|") {
			reads = append(reads, shown)
		}
	}
	return reads, err
}

// misses is lacks for a table that also describes the container of a subcommand. Before Redis 7.0
// a server does not list subcommands.
func (t commandTable) misses(name string) bool {
	const subcommands = 9
	container, _, _ := strings.Cut(name, "|")
	return t.lacks(container) || t.lacks(name) && len(t[container].At(subcommands).Elems) > 0
}
