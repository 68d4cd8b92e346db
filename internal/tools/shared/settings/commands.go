package settings

import (
	"context"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Commands has the commands that a server's ACL rules can name. Names are in lower case. Those of subcommands have
// the form "config|get", where "config" is the container.
type Commands struct {
	categoriesOf map[string][]string // by command; each category begins with "@"
	subcommands  map[string][]string // by container; Redis 6.2 lists none
	categories   []string
	readers      []string // the commands without the flag "write"
	disabled     []string // sorted; the commands that rename-command has renamed or removed
}

// Positions in an element of the reply to COMMAND.
const (
	flagsIndex       = 2
	categoriesIndex  = 6
	subcommandsIndex = 9
)

// read fills in the table from the replies to COMMAND and ACL CAT. It needs both: COMMAND omits disabled commands, and
// ACL CAT omits those of modules on some servers.
func (t *Commands) read(ctx context.Context, conn *remote.Conn, described []client.Reply, categories []string) error {
	*t = describedBy(described)
	for _, category := range categories {
		members, err := conn.Do(ctx, "ACL", "CAT", category)
		if err != nil {
			return err
		}
		t.categories = append(t.categories, "@"+category)
		for _, name := range members.Texts() {
			t.add(name, "@"+category)
		}
	}

	names := slices.Sorted(maps.Keys(t.categoriesOf))
	names = slices.DeleteFunc(names, func(name string) bool { return name != containerOf(name) })
	found, err := conn.Do(ctx, append(remote.Command{"COMMAND", "INFO"}, names...)...)
	for i, name := range names {
		if found.At(i).Nil { // not under its own name
			t.disabled = append(t.disabled, name)
		}
	}
	return err
}

// Describe returns those of the named commands that a server has, with all their subcommands.
func Describe(ctx context.Context, conn *remote.Conn, names ...string) (Commands, error) {
	question := remote.Command{"COMMAND", "INFO", "ping"} // without a name, it would list them all
	for _, name := range names {
		question = append(question, containerOf(name))
	}
	reply, err := conn.Do(ctx, question...)
	return describedBy(slices.DeleteFunc(reply.Elems, func(d client.Reply) bool { return d.Nil })), err
}

func describedBy(descriptions []client.Reply) Commands {
	t := Commands{categoriesOf: map[string][]string{}, subcommands: map[string][]string{}}
	t.addDescriptions(descriptions)
	return t
}

// OnlyReads reports whether the server has a command, and says that it does not write.
func (t Commands) OnlyReads(name string) bool { return slices.Contains(t.readers, name) }

func (t *Commands) addDescriptions(descriptions []client.Reply) {
	for _, d := range descriptions {
		if !slices.Contains(d.At(flagsIndex).Texts(), "write") {
			t.readers = append(t.readers, strings.ToLower(d.At(0).Text))
		}
		t.add(d.At(0).Text, d.At(categoriesIndex).Texts()...)
		t.addDescriptions(d.At(subcommandsIndex).Elems)
	}
}

func (t *Commands) add(name string, categories ...string) {
	name = strings.ToLower(name)
	if container := containerOf(name); container != name && !t.lists(name) {
		t.subcommands[container] = append(t.subcommands[container], name)
	}
	t.categoriesOf[name] = append(t.categoriesOf[name], categories...)
}

// containerOf returns the container of a subcommand, or else name itself.
func containerOf(name string) string {
	container, _, _ := strings.Cut(name, "|")
	return container
}

func (t Commands) lists(name string) bool {
	_, listed := t.categoriesOf[name]
	return listed
}

// Has reports whether the server has a command. If it lists no subcommands of a command, any first argument counts.
func (t Commands) Has(name string) bool {
	container := containerOf(name)
	return t.lists(name) || t.lists(container) && len(t.subcommands[container]) == 0
}

// accepts reports whether the server understands a rule such as "+get" or "-@write".
func (t Commands) accepts(rule string) bool {
	name := rule[1:]
	allowsFirstArgument := rule[0] == '+' && t.Has(name)
	return name == "@all" || slices.Contains(t.categories, name) || t.lists(name) || allowsFirstArgument
}

// permits reports whether command rules allow a command on this server, or all the subcommands of a container. The
// last rule that covers the command decides.
func (t Commands) permits(rules []string, name string) bool {
	if subcommands := t.subcommands[name]; len(subcommands) > 0 {
		return t.permitsAll(rules, subcommands)
	}
	container := containerOf(name)
	categories, listed := t.categoriesOf[name]
	if !listed {
		categories = t.categoriesOf[container]
	}
	for _, rule := range slices.Backward(rules) {
		subject := rule[1:]
		if subject == "@all" || subject == name || subject == container || slices.Contains(categories, subject) {
			return rule[0] == '+'
		}
	}
	return false
}

func (t Commands) permitsAll(rules, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !t.permits(rules, name) })
}

// matching returns the sorted commands and subcommands for which keep is true. It leaves out containers.
func (t Commands) matching(keep func(name string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.categoriesOf)), func(name string) bool {
		return len(t.subcommands[name]) > 0 || !keep(name)
	})
}

// inCategory returns the sorted commands and subcommands of a category.
func (t Commands) inCategory(category string) []string {
	return t.matching(func(name string) bool { return slices.Contains(t.categoriesOf[name], category) })
}
