// Package syntax knows what may stand on a command line. It reads a server's COMMAND DOCS, and
// derives hints, completions and mistakes from them. It does no I/O.
package syntax

import (
	"cmp"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/client"
)

// Docs describe commands. They must not be changed.
type Docs []*command.Spec

// FromReply reads the reply to COMMAND DOCS. If that is an error or empty, as with servers before
// Redis 7, it returns Sigrun's own commands.
func FromReply(r client.Reply) Docs {
	if len(r.Elems) == 0 {
		return builtin.Commands()
	}
	return parseCommands(r)
}

// parseCommands reads a map from the names of commands or subcommands to their docs.
func parseCommands(r client.Reply) (docs Docs) {
	for i := 0; i < len(r.Elems); i += 2 {
		name, doc := r.At(i).Text, r.At(i+1)
		docs = append(docs, &command.Spec{
			Name:       strings.ToLower(name),
			Group:      command.Group(doc.Field("group").Text),
			Since:      doc.Field("since").Text,
			Summary:    doc.Field("summary").Text,
			Complexity: doc.Field("complexity").Text,
			ReplacedBy: doc.Field("replaced_by").Text,
			Reported:   parseArgs(doc.Field("arguments")),
			Sub:        parseCommands(doc.Field("subcommands")),
		})
	}
	return docs
}

func parseArgs(r client.Reply) (args []command.Arg) {
	for _, e := range r.Elems {
		a := command.Arg{
			Name:    e.Field("name").Text,
			Display: e.Field("display_text").Text,
			Sub:     parseArgs(e.Field("arguments")),
		}
		if token := e.Field("token"); !token.Nil {
			a.Token = cmp.Or(token.Text, command.EmptyToken)
		}
		for t := command.ArgString; t <= command.ArgBlock; t++ {
			if t.String() == e.Field("type").Text {
				a.Type = t
			}
		}
		for _, f := range command.ArgFlagNames {
			if slices.Contains(e.Field("flags").Texts(), f.Name) {
				a.Flags |= f.Flag
			}
		}
		args = append(args, a)
	}
	return args
}

// Title returns a command's name as people type it, such as "CONFIG GET".
func Title(s *command.Spec) string { return strings.ToUpper(strings.ReplaceAll(s.Name, "|", " ")) }

func lastWord(s *command.Spec) string { return s.Name[strings.LastIndexByte(s.Name, '|')+1:] }

func (d Docs) find(word string) *command.Spec {
	for _, s := range d {
		if strings.EqualFold(lastWord(s), word) {
			return s
		}
	}
	return nil
}

// About returns the commands whose titles start with the words of topic, or those of the group
// if topic is "@group". They are sorted by title.
func (d Docs) About(topic []string) (found Docs) {
	prefix := strings.ToUpper(strings.Join(topic, " ")) + " " // the space makes only whole words match
	for _, s := range d {
		named := strings.HasPrefix(Title(s)+" ", prefix)
		inGroup := strings.HasPrefix(prefix, "@"+strings.ToUpper(string(s.Group))+" ")
		if named || inGroup {
			found = append(found, s)
		}
		found = append(found, Docs(s.Sub).About(topic)...)
	}
	slices.SortFunc(found, func(a, b *command.Spec) int { return strings.Compare(Title(a), Title(b)) })
	return found
}
