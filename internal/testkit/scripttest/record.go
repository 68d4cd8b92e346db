package scripttest

import (
	"errors"
	"slices"
	"strings"

	"sigrun/internal/testkit"
)

// Outcome is what a step did on a server.
type Outcome struct {
	Reply  testkit.Reply
	None   bool // the step read nothing
	Closed bool // the server closed the connection instead of replying

	Effects []string // the log and event lines; see [EffectLines]
	Now     int64    // when the step was played, in Unix milliseconds
	Elapsed int64    // the real milliseconds that the script has taken up to the end of this step, without its @waits
}

const (
	closedLine  = "(closed)"
	resp3Prefix = "resp3 "
	logPrefix   = "log "
	eventPrefix = "event "
)

// replyLine is the reply as a script has it, or "" if there is none.
func (o Outcome) replyLine() string {
	switch {
	case o.None:
		return ""
	case o.Closed:
		return closedLine
	}
	return testkit.Show(o.Reply)
}

// String returns the outcome in the lines of a script.
func (o Outcome) String() string {
	if o.None && len(o.Effects) == 0 {
		return "(no reply)"
	}
	return strings.Join(append([]string{o.replyLine()}, o.Effects...), "\n")
}

// record is what a script says that one server does in a step.
type record struct {
	resp2, resp3 *Outcome // nil if there is no such line
	effects      []string
}

func (r *record) add(line string) error {
	if strings.HasPrefix(line, logPrefix) || strings.HasPrefix(line, eventPrefix) {
		r.effects = append(r.effects, line)
		return nil
	}

	target := &r.resp2
	line, isRESP3 := strings.CutPrefix(line, resp3Prefix)
	if isRESP3 {
		target = &r.resp3
	}
	if *target != nil {
		return errors.New("a second reply")
	}
	if line == closedLine {
		*target = &Outcome{Closed: true}
		return nil
	}
	reply, err := parseReply(line)
	*target = &Outcome{Reply: reply}
	return err
}

// outcome is what the record expects in a version of the protocol.
func (r *record) outcome(proto int) Outcome {
	want := Outcome{None: true}
	switch {
	case proto == 3 && r.resp3 != nil:
		want = *r.resp3
	case r.resp2 != nil:
		want = *r.resp2
		if proto == 3 {
			want.Reply = withRESP3Nulls(want.Reply)
		}
	}
	want.Effects = r.effects
	return want
}

func withRESP3Nulls(r testkit.Reply) testkit.Reply {
	return mapLeaves(r, func(leaf testkit.Reply) testkit.Reply {
		if leaf.Nil {
			leaf.Kind = testkit.Null
		}
		return leaf
	})
}

// mapLeaves returns a copy of r in which change has replaced every value that is no aggregate.
func mapLeaves(r testkit.Reply, change func(testkit.Reply) testkit.Reply) testkit.Reply {
	if !r.IsAggregate() {
		return change(r)
	}
	r.Elems = slices.Clone(r.Elems)
	for i, elem := range r.Elems {
		r.Elems[i] = mapLeaves(elem, change)
	}
	return r
}

// lines returns the record as a script has it.
func (r *record) lines() []string {
	var lines []string
	if r.resp2 != nil && !r.resp2.None {
		lines = append(lines, wrap("", *r.resp2)...)
	}
	if r.resp3 != nil && !r.resp3.None {
		lines = append(lines, wrap(resp3Prefix, *r.resp3)...)
	}
	return append(lines, r.effects...)
}

// fromPeer is what the step expects of the peer.
func (s *Step) fromPeer(proto int) Outcome { return s.peer.outcome(proto) }

// fromSigrun is what the step expects of Sigrun, and whether that is meant to differ from the peer.
func (s *Step) fromSigrun(proto int) (want Outcome, differs bool) {
	if s.ours == nil {
		return s.fromPeer(proto), false
	}
	want = s.ours.outcome(proto)
	if want.None {
		return s.fromPeer(proto), false
	}
	return want, true
}
