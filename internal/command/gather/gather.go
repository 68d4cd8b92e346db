// Package gather defines scatter-gather rules, by which a command without keys runs on all shards of a cluster. Package
// fanout executes the rules.
package gather

import (
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// Rule describes how a command runs across shards. With Merge it is a query; without, it is a change that every primary
// applies. The command's ordinary handler still runs when one shard has all slots.
type Rule struct {
	// Part writes one shard's partial result as a single reply, and skips keys in hidden hash slots. It runs with the
	// client's arguments, database, protocol, user and reply format. If Part is nil, the ordinary handler is used. It
	// may run several times, and must lock partitions itself.
	Part command.Handler
	// Merge combines the shards' partial results into the reply. There is at least one part, each key is in exactly
	// one, and all nodes get them in the same order. No partition is locked.
	Merge MergeFunc
	// Preliminary reports whether a part makes Merge return Again. It is nil if Merge never does.
	Preliminary func(part client.Reply) bool
	// Local, unless nil, reports whether the arguments of a query ask for the ordinary handler.
	Local func(c *command.Ctx) bool

	// Already is the prefix of the error that a node returns if it has already applied the change. The client gets this
	// error only if all nodes return it, so retrying a partly applied change completes it.
	Already string
}

// MergeFunc writes the reply to a query from its parts.
type MergeFunc func(c *command.Ctx, parts []client.Reply) error

// Repeated reports whether a node replies that it has made the change before.
func (r Rule) Repeated(reply client.Reply) bool {
	return reply.Err != nil && r.Already != "" && strings.HasPrefix(reply.Err.Error(), r.Already)
}

// Again is an error that Merge may return, at most once, instead of writing a reply. The query then runs on all shards
// again, with these arguments appended.
type Again [][]byte

// Error implements error.
func (Again) Error() string { return "ERR The nodes did not agree on the query" }

// Write encodes a parsed reply, such as a part or one of its elements, into w.
func Write(w *resp.Writer, r client.Reply) {
	switch r.Kind {
	case resp.Null:
		w.Null()
	case resp.Error:
		w.Error(r.Err.Error())
	case resp.Bulk, resp.Verbatim:
		w.BulkString(r.Text)
	case resp.Array, resp.Push:
		w.Array(len(r.Elems))
	case resp.Set:
		w.Set(len(r.Elems))
	case resp.Map:
		w.Map(len(r.Elems) / 2)
	default:
		w.Buf = append(w.Buf, byte(r.Kind))
		w.Raw(r.Text)
		w.Raw("\r\n")
	}
	for _, e := range r.Elems {
		Write(w, e)
	}
}

// Float returns the number that resp.Writer.Double has written, or 0.
func Float(r client.Reply) float64 {
	x, _ := strconv.ParseFloat(r.Text, 64)
	return x
}

// Union merges lists or sets of strings. The reply is sorted and has each string once.
func Union(c *command.Ctx, parts []client.Reply) error {
	all := client.Reply{Kind: parts[0].Kind}
	for _, p := range parts {
		all.Elems = append(all.Elems, p.Elems...)
	}
	slices.SortFunc(all.Elems, func(a, b client.Reply) int { return strings.Compare(a.Text, b.Text) })
	all.Elems = slices.CompactFunc(all.Elems, func(a, b client.Reply) bool { return a.Text == b.Text })
	Write(c.W, all)
	return nil
}
