// Package catalog describes each command that belongs to no module in one row: arity, flags, categories, keys,
// and the documentation for COMMAND DOCS. A command without a handler is not served.
//
// Each group of commands has its own file. A row omits whatever can be derived. Its
// group comes from the list that holds it, and the categories that follow from its
// flags (see command.Complete) are added on first use.
package catalog

import (
	"slices"
	"sync"

	"sigrun/internal/command"
)

// rows is a list of command or subcommand specs.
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
	{"server", monitoringRows},
	{"server", dataRows},
	{"hash", hashRows},
	{"list", listRows},
	{"set", setRows},
	{"sorted-set", sortedSetRows},
	{"stream", streamRows},
	{"stream", newerStreamRows},
	{"array", arrayRows},
	{"pathhash", pathHashRows},
	{"geo", geoRows},
	{"hyperloglog", hyperLogLogRows},
	{"bitmap", bitmapRows},
	{"pubsub", pubSubRows},
	{"scripting", scriptingRows},
	{"cluster", clusterRows},
	{"sentinel", sentinelRows},
	{"server", ownRows},
	{"server", insightRows},
	{"string", newerStringRows},
	{"list", newerListRows},
	{"set", newerSetRows},
	{"sorted-set", newerSortedSetRows},
}

// specs returns the specs of all commands. The first call fills in their derived fields.
var specs = sync.OnceValue(func() []*command.Spec {
	var all []*command.Spec
	for _, g := range groups {
		command.Complete(g.name, g.rows)
		all = append(all, g.rows...)
	}
	return all
})

// Specs returns the spec of every command, each with its subcommands. The specs are shared and must not be changed; a
// command.Table makes its own copies.
func Specs() []*command.Spec { return specs() }

// Own returns the names of the commands and subcommands here that Valkey 9.1 does not have.
func Own() []string {
	own := slices.Concat(
		ownRows, insightRows,
		arrayRows, pathHashRows, newerStringRows, newerListRows, newerSetRows, newerSortedSetRows,
		newerStreamRows,
	)
	return append(command.Names(own), "acl|delrole", "acl|getrole", "acl|roles", "acl|setrole", "config|info")
}
