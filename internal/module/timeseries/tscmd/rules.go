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
	if _, err := lockIfLinked(c); err != nil {
		return err
	}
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
	const plain, aligned = 6, 7 // argument counts without and with an alignment
	a := c.Args(3)
	if !a.Seek("aggregation") || len(c.Argv) != plain && len(c.Argv) != aligned {
		return r, command.ErrArity(c.Spec)
	}
	kinds, buckets := takeAggregation(&a, 1)
	if len(c.Argv) == aligned {
		buckets.Align = takeTime(&a, errRuleAlign)
	}

	switch {
	case a.Err() != nil:
		return r, a.Err()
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
func checkChain(c *command.Ctx, from, to keyedSeries) error {
	room := maxChain - 1 // rules allowed in the chain besides the new one
	for s, r := sourceOf(c, from); r != nil; s, r = sourceOf(c, s) {
		room--
		if room < 0 || s.Ref == to.Ref {
			return errSourceTaken
		}
	}
	if _, r := sourceOf(c, to); r != nil {
		return errTargetTaken
	}
	if chainsBeyond(c, to, room) {
		return errTargetRules
	}
	return nil
}

// chainsBeyond reports whether a chain of more than n rules starts at s.
func chainsBeyond(c *command.Ctx, s keyedSeries, n int) bool {
	for _, key := range s.EachRule {
		if d, ok := destinationOf(c, s, key); ok && (n == 0 || chainsBeyond(c, d, n-1)) {
			return true
		}
	}
	return false
}

// link adds a rule, and drops those of from that are no longer live.
func link(c *command.Ctx, from keyedSeries, to keyspace.Key, r series.Rule) {
	links := append(liveLinks(c, from), series.Link{Rule: r, Key: to.B})
	change(c, from.key, func(s series.Series) { s.SetLinks(links) })
	change(c, to, func(s series.Series) { s.SetSource(from.key.B) })
}

// without removes the rule for one destination from links.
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
	to, ok := destinationOf(c, from, c.Arg(2))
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
