package tscmd

import (
	"bytes"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

const (
	errSameKey     = tsErr + "the source key and destination key should be different"
	errOneKind     = tsErr + "CREATERULE requires exactly one aggregation type"
	errRuleAlign   = tsErr + "Couldn't parse alignTimestamp"
	errSourceTaken = tsErr + "the source key already has a source rule"
	errTargetTaken = tsErr + "the destination key already has a src rule"
	errTargetRules = tsErr + "the destination key already has a dst rule"
	errNoRule      = tsErr + "compaction rule does not exist"
	errRuleSlots   = command.ReplyError("CROSSSLOT Keys in request don't hash to the same slot")
)

// maxChain is the most rules that a sample passes one after another.
const maxChain = 8

// runCreateRule answers TS.CREATERULE source destination AGGREGATION aggregator bucket [align].
func runCreateRule(c *command.Ctx) error {
	rule, err := parseRule(c)
	if err != nil {
		return err
	}
	widenIfLinked(c)
	var m keyspace.Mutable
	from, err := mutate(c, &m, c.Keys[0])
	if err != nil {
		return err
	}
	to, err := mutate(c, &m, c.Keys[1])
	if err != nil {
		return err
	}
	if err := checkChain(c, from, to); err != nil {
		return err
	}
	link(c, from, to.key, rule)
	c.Event(command.EventModule, "ts.createrule:src", from.key.B)
	c.Event(command.EventModule, "ts.createrule:dest", to.key.B)
	c.W.OK()
	return nil
}

func parseRule(c *command.Ctx) (r series.Rule, err error) {
	rest, ok := words(c.Argv[3:]).after("aggregation")
	if !ok || len(c.Argv) != 6 && len(c.Argv) != 7 {
		return r, command.ErrArity(c.Spec)
	}
	kinds, buckets, err := parseBuckets(rest, 1)
	if len(c.Argv) == 7 {
		buckets.Align, ok = parseTime(rest.at(2))
	}
	switch {
	case err != nil:
		return r, err
	case !ok:
		return r, errRuleAlign
	case len(kinds[0]) != 1:
		return r, errOneKind
	case bytes.Equal(c.Arg(1), c.Arg(2)):
		return r, errSameKey
	case !mayLink(c, c.Keys[0], c.Keys[1]):
		return r, errRuleSlots
	}
	return series.NewRule(kinds[0][0], buckets), nil
}

// checkChain refuses a rule that makes a second source, a cycle or too long a chain.
func checkChain(c *command.Ctx, from, to named) error {
	room := maxChain - 1
	for s, r := from.source(c); r != nil; s, r = s.source(c) {
		room--
		if room < 0 || s.Ref == to.Ref {
			return errSourceTaken
		}
	}
	if _, r := to.source(c); r != nil {
		return errTargetTaken
	}
	if chainsBeyond(c, to, room) {
		return errTargetRules
	}
	return nil
}

// chainsBeyond reports whether a chain of more than n rules starts at s.
func chainsBeyond(c *command.Ctx, s named, n int) bool {
	for _, key := range s.EachRule {
		if d, ok := s.destination(c, key); ok && (n == 0 || chainsBeyond(c, d, n-1)) {
			return true
		}
	}
	return false
}

func link(c *command.Ctx, from named, to keyspace.Key, r series.Rule) {
	links := append(from.liveLinks(c), series.Link{Rule: r, Key: to.B})
	change(c, from.key, func(s series.Series) { s.SetLinks(links) })
	change(c, to, func(s series.Series) { s.SetSource(from.key.B) })
}

func without(links []series.Link, key []byte) []series.Link {
	return slices.DeleteFunc(links, func(l series.Link) bool { return bytes.Equal(l.Key, key) })
}

// runDeleteRule answers TS.DELETERULE source destination.
func runDeleteRule(c *command.Ctx) error {
	var m keyspace.Mutable
	from, err := mutate(c, &m, c.Keys[0])
	if err != nil {
		return err
	}
	to, ok := from.destination(c, c.Arg(2))
	if !ok || from.RuleFor(to.key.B) == nil {
		return errNoRule
	}
	change(c, from.key, func(s series.Series) { s.SetLinks(without(s.Links(), to.key.B)) })
	change(c, to.key, series.Series.ClearSource)
	c.Event(command.EventModule, "ts.deleterule:src", from.key.B)
	c.Event(command.EventModule, "ts.deleterule:dest", to.key.B)
	c.W.OK()
	return nil
}

// Renaming wraps the handler of RENAME or RENAMENX, so that a series keeps its rules and its source.
func Renaming(rename command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if !widenIfLinked(c) {
			return rename(c)
		}
		if err := rename(c); err != nil || c.Tx.Dirty == 0 {
			return err
		}
		if s, ok := peek(c, c.Keys[1]); ok {
			relink(c, named{s.Series, c.Keys[0]}, s.key)
		}
		return nil
	}
}

// relink tells the neighbors of old, which still know it by that key, of its new one.
func relink(c *command.Ctx, old named, key keyspace.Key) {
	links := without(old.liveLinks(c), key.B)
	for _, l := range links {
		change(c, keyspace.KeyOf(l.Key), func(s series.Series) { s.SetSource(key.B) })
	}
	change(c, key, func(s series.Series) { s.SetLinks(links) })
	from, r := old.source(c)
	if r == nil {
		change(c, key, series.Series.ClearSource)
		return
	}
	links = without(from.Links(), key.B)
	for i := range links {
		if bytes.Equal(links[i].Key, old.key.B) {
			links[i].Key = key.B
		}
	}
	change(c, from.key, func(s series.Series) { s.SetLinks(links) })
}
