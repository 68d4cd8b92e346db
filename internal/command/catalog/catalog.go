// Package catalog describes each command in one row: arity, flags, categories, keys,
// and the documentation for COMMAND DOCS. A command without a handler is not served.
//
// Each group of commands has its own file. A row omits whatever can be derived. Its
// group comes from the list that holds it, and the categories that follow from its
// flags (see implied) are added on first use.
package catalog

import (
	"sync"

	"sigrun/internal/command"
)

// rows is a list of commands or of the subcommands of one.
type rows []*command.Spec

// groups are all rows, by the group that COMMAND DOCS names.
var groups = []struct {
	name command.Group
	rows rows
}{
	{"string", stringRows},
	{"generic", genericRows},
	{"transactions", transactionRows},
	{"connection", connectionRows},
	{"server", setupRows},
	{"server", watchRows},
	{"server", dataRows},
	{"hash", hashRows},
	{"list", listRows},
	{"set", setRows},
	{"sorted-set", sortedSetRows},
	{"stream", streamRows},
	{"geo", geoRows},
	{"hyperloglog", hyperLogLogRows},
	{"bitmap", bitmapRows},
	{"pubsub", pubSubRows},
	{"scripting", scriptingRows},
	{"cluster", clusterRows},
	{"sentinel", sentinelRows},
	{"server", ownRows},
}

// specs are all rows, completed.
var specs = sync.OnceValue(func() []*command.Spec {
	var all []*command.Spec
	for _, g := range groups {
		complete(g.name, g.rows)
		all = append(all, g.rows...)
	}
	for _, m := range modules {
		complete("module", m.rows)
		assign(&m.info, m.rows)
		all = append(all, m.rows...)
	}
	return all
})

// Specs returns the row of every command, each with its subcommands. They are
// everybody's and must not be changed: a command.Table copies those that it
// serves.
func Specs() []*command.Spec { return specs() }

// Own are the names of the commands and subcommands that Valkey does not have without modules.
// The caller must not change them.
func Own() []string { return ownNames() }

var ownNames = sync.OnceValue(func() []string {
	names := appendNames(nil, ownRows)
	for _, m := range modules {
		names = appendNames(names, m.rows)
	}
	return names
})

func appendNames(names []string, list rows) []string {
	for _, s := range list {
		names = appendNames(append(names, s.Name), s.Sub)
	}
	return names
}

// complete gives the rows of list, and those of their subcommands, the group
// and the categories that they don't state themselves.
func complete(group command.Group, list rows) {
	for _, s := range list {
		s.Group = group
		s.Categories |= implied(s)
		complete(group, s.Sub)
	}
}

// implied are the categories that s has because of its flags. A script that
// promises not to write isn't a read: what it reads, its own rows say.
func implied(s *command.Spec) command.Category {
	cats := command.CatSlow
	if s.Is(command.Fast) {
		cats = command.CatFast
	}
	if s.Is(command.ReadOnly) && s.Categories&command.CatScripting == 0 {
		cats |= command.CatRead
	}
	for _, rule := range impliedByFlag {
		if s.Is(rule.flag) {
			cats |= rule.cats
		}
	}
	return cats
}

var impliedByFlag = []struct {
	flag command.Flag
	cats command.Category
}{
	{command.Write, command.CatWrite},
	{command.Admin, command.CatAdmin | command.CatDangerous},
	{command.PubSub, command.CatPubSub},
	{command.Blocking, command.CatBlocking},
}
