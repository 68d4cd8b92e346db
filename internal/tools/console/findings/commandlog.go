package findings

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/exec/measure"
	"sigrun/internal/net/client"
	"sigrun/internal/telemetry/prefixes"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/syntax"
)

// LogQuery names a command log, and a window in Unix seconds.
type LogQuery struct {
	Node     string
	Kind     string // slow, large-request or large-reply
	From, To int64
}

// LogGroup is the entries of a log that have the same command and the same shape of key. Amounts are microseconds in
// the slow log, and bytes in the others.
type LogGroup struct {
	Command string        `json:"command"` // for a script, with its SHA or its function
	Cost    string        `json:"cost"`    // the command's documented time complexity
	Pattern gateway.Bytes `json:"pattern"`
	Count   int           `json:"count"`
	Total   int64         `json:"total"`
	Last    int64         `json:"last"` // Unix seconds
	Poll    bool          `json:"poll"` // the console's own monitoring, which Valkey and Redis do log

	// These describe the worst entry.
	Worst int64           `json:"worst"`
	Line  []gateway.Bytes `json:"line"`
	Key   *gateway.Bytes  `json:"key"`
	Addr  string          `json:"addr"`
	Name  string          `json:"name"`
}

// maxEntries is how many of the newest entries are read.
const maxEntries = "1000"

// GroupLog returns the groups of a log, those with the largest total first.
func GroupLog(ctx context.Context, g *gateway.Gateway, q LogQuery) ([]*LogGroup, error) {
	command := []string{"COMMANDLOG", "GET", maxEntries, q.Kind}
	if q.Kind == "slow" { // every server has SLOWLOG, but not COMMANDLOG
		command = []string{"SLOWLOG", "GET", maxEntries}
	}
	entries, err := g.Do(ctx, gateway.Target{Node: q.Node}, command...)
	if err != nil {
		return nil, err
	}
	docs := syntax.FromReply(client.Reply{})
	groups := []*LogGroup{}
	for _, entry := range entries.Elems {
		if at := entry.At(1).Int(); at <= q.From || at > q.To || len(entry.At(3).Elems) == 0 {
			continue
		}
		one := groupOf(entry, docs)
		i := slices.IndexFunc(groups, func(g *LogGroup) bool {
			return g.Command == one.Command && g.Pattern == one.Pattern && g.Poll == one.Poll
		})
		if i < 0 {
			groups = append(groups, one)
		} else {
			groups[i] = join(groups[i], one)
		}
	}
	slices.SortStableFunc(groups, func(a, b *LogGroup) int { return cmp.Compare(b.Total, a.Total) })
	return groups, nil
}

// join adds the group with the lesser worst entry to the other, and returns that.
func join(a, b *LogGroup) *LogGroup {
	if b.Worst > a.Worst {
		a, b = b, a
	}
	a.Count += b.Count
	a.Total += b.Total
	a.Last = max(a.Last, b.Last)
	return a
}

// groupOf returns a group of one entry.
func groupOf(entry client.Reply, docs syntax.Docs) *LogGroup {
	line, amount := entry.At(3).Texts(), entry.At(2).Int()
	g := &LogGroup{
		Command: strings.ToUpper(line[0]), Count: 1, Total: amount, Worst: amount, Last: entry.At(1).Int(),
		Addr: entry.At(4).Text, Name: entry.At(5).Text,
	}
	for _, word := range line {
		g.Line = append(g.Line, gateway.Bytes(word))
	}
	match := docs.Match(line)
	if match.Command != nil {
		g.Command, g.Cost = syntax.Title(match.Command), match.Command.Complexity
		g.Poll = g.Name == gateway.ClientName && slices.Contains(measure.Polls, match.Command.Name)
	}
	if i := slices.Index(match.Roles, syntax.Key); i >= 0 {
		g.Key, g.Pattern = &g.Line[i], gateway.Bytes(prefixes.Shape(line[i], ":"))
	}
	isScript := strings.HasPrefix(g.Command, "EVAL") || strings.HasPrefix(g.Command, "FCALL")
	if isScript && len(line) > 1 {
		g.Command += fmt.Sprintf(" %.40s", line[1])
	}
	return g
}
