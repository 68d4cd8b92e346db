package scripttest

import (
	"path"
	"slices"
	"strings"

	"sigrun/internal/testkit"
)

// leeway says how a reply may differ from the recorded one.
type leeway struct {
	unordered bool     // the outermost elements may come in any order
	pairs     bool     // unordered elements are matched in pairs
	allVary   bool     // only types and lengths count
	varying   []string // patterns for the field names whose values may vary
	timed     bool     // integers are times

	slack int64 // by how many milliseconds times may differ
}

// add applies an "unordered", "varies" or "timed" line of a script. It returns false for any other line.
func (l *leeway) add(word string, args []string) bool {
	switch {
	case word == "unordered" && (len(args) == 0 || slices.Equal(args, []string{"pairs"})):
		l.unordered = true
		l.pairs = len(args) > 0
	case word == "varies":
		l.allVary = len(args) == 0
		l.varying = append(l.varying, args...)
	case word == "timed" && len(args) == 0:
		l.timed = true
	default:
		return false
	}
	return true
}

// matches reports whether got is the recorded reply want.
func (l leeway) matches(want, got testkit.Reply) bool {
	if want.Kind == wildcard {
		return true
	}
	sameShape := want.Kind == got.Kind && want.Nil == got.Nil && len(want.Elems) == len(got.Elems)
	if !sameShape || !slices.EqualFunc(want.Attrs, got.Attrs, leeway{}.matches) {
		return false
	}
	if !want.IsAggregate() {
		isTime := l.timed && want.Kind == testkit.Integer
		return l.allVary || want.Text == got.Text || isTime && closeTimes(want.Text, got.Text, l.slack)
	}

	inner := l
	inner.unordered = false
	if !l.unordered {
		return inner.matchesInOrder(want.Elems, got.Elems)
	}
	groupSize := 1
	if l.pairs || want.Kind == testkit.Map {
		groupSize = 2
	}
	return inner.matchesInAnyOrder(want.Elems, got.Elems, groupSize)
}

func (l leeway) matchesInOrder(want, got []testkit.Reply) bool {
	if len(want) != len(got) {
		return false
	}
	for i := range want {
		forValue := l
		if i > 0 && l.variesAfter(want[i-1].Text) {
			forValue.allVary = true
		}
		if !forValue.matches(want[i], got[i]) {
			return false
		}
	}
	return true
}

func (l leeway) matchesInAnyOrder(want, got []testkit.Reply, groupSize int) bool {
	unmatched := slices.Collect(slices.Chunk(got, groupSize))
	for group := range slices.Chunk(want, groupSize) {
		i := slices.IndexFunc(unmatched, func(other []testkit.Reply) bool { return l.matchesInOrder(group, other) })
		if i < 0 {
			return false
		}
		unmatched = slices.Delete(unmatched, i, i+1)
	}
	return true
}

func (l leeway) variesAfter(name string) bool {
	return slices.ContainsFunc(l.varying, func(pattern string) bool {
		matched, _ := path.Match(pattern, name) // a malformed pattern matches nothing
		return matched
	})
}

// Rule accepts replies that differ from the peer's, by chance or on purpose.
type Rule struct {
	Commands string // names in upper case, separated by blanks; "" stands for all
	Why      string
	Same     func(args []string, peer, ours testkit.Reply) bool
}

// Accepts reports whether one of the rules accepts two replies to the command args.
func Accepts(rules []Rule, args []string, peer, ours testkit.Reply) bool {
	if len(args) == 0 {
		return false
	}
	name := strings.ToUpper(args[0])
	return slices.ContainsFunc(rules, func(r Rule) bool {
		applies := r.Commands == "" || slices.Contains(strings.Fields(r.Commands), name)
		return applies && r.Same(args, peer, ours)
	})
}

// comparer compares outcomes with a script's records.
type comparer struct {
	script *Script
	rules  []Rule
	slack  int64 // tolerance for times in ms; 0 with a fake clock
}

// slackFor returns the tolerance for the times in got. A machine that stalls puts them off by the length of the stall.
func (c comparer) slackFor(got Outcome) int64 { return max(c.slack, got.Elapsed) }

// sameReply compares the replies in the step at index i.
func (c comparer) sameReply(i int, want, got Outcome) bool {
	if want.None || want.Closed || got.None || got.Closed {
		return want.None == got.None && want.Closed == got.Closed
	}

	step := c.script.Steps[i]
	allowed := step.leeway
	allowed.slack = c.slackFor(got)
	if allowed.matches(want.Reply, got.Reply) || Accepts(c.rules, step.Args, want.Reply, got.Reply) {
		return true
	}
	return c.sameTransaction(c.script.queuedBefore(i), want.Reply, got.Reply)
}

// sameTransaction compares the replies to an EXEC by the rules for the queued commands.
func (c comparer) sameTransaction(queued [][]string, want, got testkit.Reply) bool {
	if len(queued) == 0 || want.Kind != got.Kind || len(want.Elems) != len(queued) || len(got.Elems) != len(queued) {
		return false
	}
	for i, args := range queued {
		if !(leeway{}).matches(want.Elems[i], got.Elems[i]) && !Accepts(c.rules, args, want.Elems[i], got.Elems[i]) {
			return false
		}
	}
	return true
}

// queuedBefore returns the commands that the connection of the step at index i has queued in a transaction.
func (s *Script) queuedBefore(i int) [][]string {
	var queued [][]string
	for _, step := range s.Steps[:i] {
		if step.Client != s.Steps[i].Client {
			continue
		}
		if step.fromPeer(2).replyLine() == "+QUEUED" {
			queued = append(queued, step.Args)
		} else {
			queued = nil
		}
	}
	return queued
}

func (c comparer) sameEffects(want, got Outcome) bool {
	sameWord := func(a, b string) bool {
		return a == b || strings.HasPrefix(a, nowPrefix) && closeTimes(a, b, c.slackFor(got))
	}
	return slices.EqualFunc(want.Effects, got.Effects, func(a, b string) bool {
		return slices.EqualFunc(strings.Split(a, " "), strings.Split(b, " "), sameWord)
	})
}

func (c comparer) same(i int, want, got Outcome) bool {
	return c.sameReply(i, want, got) && c.sameEffects(want, got)
}
