// Package newer strips features newer than Valkey 9.1 from Sigrun's COMMAND replies, so that the rest can be compared
// with that server.
package newer

import (
	"regexp"
	"slices"
	"strings"

	"sigrun/internal/testkit"
)

// laterVersion matches Valkey 9.2, and the releases of Redis 8 whose numbers Valkey has never used.
var laterVersion = regexp.MustCompile(`^(9\.2|8\.([2-9]|1\d))\.0$`)

func isLater(doc testkit.Reply) bool {
	since, _ := doc.Get("since")
	return laterVersion.MatchString(since.Text)
}

// WithoutLaterDocs returns a reply of COMMAND DOCS without the commands, subcommands and arguments that are newer than
// Valkey 9.1.
func WithoutLaterDocs(docs testkit.Reply) testkit.Reply {
	var left []testkit.Reply
	for pair := range slices.Chunk(docs.Elems, 2) {
		if !isLater(pair[1]) {
			left = append(left, pair[0], withoutLaterParts(pair[1]))
		}
	}
	docs.Elems = left
	return docs
}

// withoutLaterParts removes the subcommands and arguments that are newer than Valkey 9.1 from the doc of one command or
// argument.
func withoutLaterParts(doc testkit.Reply) testkit.Reply {
	var left []testkit.Reply
	for field := range slices.Chunk(doc.Elems, 2) {
		name, value := field[0], field[1]
		switch name.Text {
		case "subcommands":
			value = WithoutLaterDocs(value)
		case "arguments":
			value.Elems = slices.DeleteFunc(slices.Clone(value.Elems), isLater)
			for i, arg := range value.Elems {
				value.Elems[i] = withoutLaterParts(arg)
			}
			if len(value.Elems) == 0 {
				continue
			}
		}
		left = append(left, name, value)
	}
	doc.Elems = left
	return doc
}

// Indexes of the fields in a row of COMMAND INFO.
const arity, flags, keySpecs, subcommands = 1, 2, 8, 9

// WithOldRows returns a reply of COMMAND INFO as it was before Valkey 9.2: MOVE, SISMEMBER and EXEC had no options, so
// their arity was fixed and EXEC had no keys. There was no CONFIG INFO, and ACL had no roles.
func WithOldRows(rows testkit.Reply) testkit.Reply {
	rows.Elems = slices.Clone(rows.Elems)
	for i := range rows.Elems {
		row := slices.Clone(rows.Elems[i].Elems)
		if len(row) == 0 {
			continue // an unknown command
		}
		switch row[0].Text {
		case "exec":
			row[flags].Elems = without(row[flags].Elems, "movablekeys")
			row[keySpecs].Elems = nil
			fallthrough
		case "move", "sismember":
			row[arity].Text = strings.TrimPrefix(row[arity].Text, "-")
		case "acl":
			row[subcommands].Elems = without(row[subcommands].Elems,
				"acl|delrole", "acl|getrole", "acl|roles", "acl|setrole")
		case "config":
			row[subcommands].Elems = without(row[subcommands].Elems, "config|info")
		}
		rows.Elems[i].Elems = row
	}
	return rows
}

// without returns a copy of list without the elements that are one of names, or are rows that begin with one.
func without(list []testkit.Reply, names ...string) []testkit.Reply {
	return slices.DeleteFunc(slices.Clone(list), func(r testkit.Reply) bool {
		return slices.Contains(names, r.Text) || len(r.Elems) > 0 && slices.Contains(names, r.Elems[0].Text)
	})
}
