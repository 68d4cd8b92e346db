package settings

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// commandTable has the commands that a server's ACL rules can name. Names are in lower case. Those of subcommands have
// the form "config|get", where "config" is the container.
type commandTable struct {
	categoriesOf map[string][]string // by command; each category begins with "@"
	subcommands  map[string][]string // by container; Redis 6.2 lists none
	categories   []string
	disabled     []string // sorted; the commands that rename-command has renamed or removed
}

// Positions in an element of the reply to COMMAND.
const (
	categoriesIndex  = 6
	subcommandsIndex = 9
)

// readCommands fills in s.commands. It needs two sources: COMMAND omits disabled commands, and ACL CAT omits those of
// modules on some servers.
func (s *Server) readCommands(ctx context.Context, conn *remote.Conn) error {
	t := &s.commands
	t.categoriesOf, t.subcommands = map[string][]string{}, map[string][]string{}
	replies, err := conn.Pipeline(ctx, remote.Command{"COMMAND"}, remote.Command{"ACL", "CAT"})
	if err != nil {
		return err
	}
	if refusal := cmp.Or(replies[0].Err, replies[1].Err); refusal != nil {
		s.disabledErr, s.usersErr = refusal, refusal // users' rules have no meaning without the table
		return nil
	}
	t.addDescriptions(replies[0].Elems)

	categories := replies[1].Texts()
	var questions []remote.Command
	for _, category := range categories {
		questions = append(questions, remote.Command{"ACL", "CAT", category})
	}
	members, err := conn.DoAll(ctx, questions...)
	if err != nil {
		return err
	}
	for i, category := range categories {
		t.categories = append(t.categories, "@"+category)
		for _, name := range members[i].Texts() {
			t.add(name, "@"+category)
		}
	}
	return s.findDisabled(ctx, conn)
}

func (t *commandTable) addDescriptions(descriptions []client.Reply) {
	for _, d := range descriptions {
		t.add(d.At(0).Text, d.At(categoriesIndex).Texts()...)
		t.addDescriptions(d.At(subcommandsIndex).Elems)
	}
}

func (t *commandTable) add(name string, categories ...string) {
	name = strings.ToLower(name)
	if container := containerOf(name); container != name && !t.lists(name) {
		t.subcommands[container] = append(t.subcommands[container], name)
	}
	t.categoriesOf[name] = append(t.categoriesOf[name], categories...)
}

// findDisabled notes the commands that the server does not find under their own names.
func (s *Server) findDisabled(ctx context.Context, conn *remote.Conn) error {
	names := slices.Sorted(maps.Keys(s.commands.categoriesOf))
	names = slices.DeleteFunc(names, func(name string) bool { return name != containerOf(name) })
	replies, err := conn.Pipeline(ctx, append(remote.Command{"COMMAND", "INFO"}, names...))
	if err != nil {
		return err
	}
	s.disabledErr = replies[0].Err
	for i, name := range names {
		if replies[0].At(i).Nil {
			s.commands.disabled = append(s.commands.disabled, name)
		}
	}
	return nil
}

// containerOf returns the container of a subcommand, or else name itself.
func containerOf(name string) string {
	container, _, _ := strings.Cut(name, "|")
	return container
}

func (t commandTable) lists(name string) bool {
	_, listed := t.categoriesOf[name]
	return listed
}

// has reports whether the server has a command. If it lists no subcommands of a command, any first argument counts.
func (t commandTable) has(name string) bool {
	container := containerOf(name)
	return t.lists(name) || t.lists(container) && len(t.subcommands[container]) == 0
}

// accepts reports whether the server understands a rule such as "+get" or "-@write".
func (t commandTable) accepts(rule string) bool {
	name := rule[1:]
	allowsFirstArgument := rule[0] == '+' && t.has(name)
	return name == "@all" || slices.Contains(t.categories, name) || t.lists(name) || allowsFirstArgument
}

// permits reports whether command rules allow a command on this server, or all the subcommands of a container. The
// last rule that covers the command decides.
func (t commandTable) permits(rules []string, name string) bool {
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

func (t commandTable) permitsAll(rules, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !t.permits(rules, name) })
}

// matching returns the sorted commands and subcommands for which keep is true. It leaves out containers.
func (t commandTable) matching(keep func(name string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.categoriesOf)), func(name string) bool {
		return len(t.subcommands[name]) > 0 || !keep(name)
	})
}

// inCategory returns the sorted commands and subcommands of a category.
func (t commandTable) inCategory(category string) []string {
	return t.matching(func(name string) bool { return slices.Contains(t.categoriesOf[name], category) })
}
