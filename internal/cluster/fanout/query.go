package fanout

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/client"
)

// The elements of a node's reply to a query.
const (
	atSlots   = iota // the first and last slot of each range that it serves
	atTargets        // the nodes to which SETSLOT has opened slots
	atMoves          // route.Router.Lull
	atPart
	elements
)

const (
	errDown   = command.ReplyError("CLUSTERDOWN The cluster is down")
	errMoving = command.ReplyError("TRYAGAIN Slots or keys kept moving during the query")
)

// writePart writes this node's part, and says which keys that covers.
func (s *Service) writePart(c *command.Ctx, part command.Handler) error {
	v, w, start := s.view, c.W, c.W.Mark()
	if v.Down {
		return errDown
	}
	w.Array(elements)
	mark, n := w.Mark(), 0
	// A node that has become a replica is asked by mistake, and may be far behind.
	if !v.Myself.Replica || !exec.SessionOf(c).Is(session.Node) {
		for first, last := range v.ShardSlots().Ranges() {
			w.Int(int64(first))
			w.Int(int64(last))
			n += 2
		}
	}
	w.PatchArray(mark, n)
	w.Array(len(v.Migrating))
	for _, target := range v.Migrating {
		w.BulkString(target.ID)
	}
	if len(v.Migrating)+len(v.Importing) == 0 {
		w.Null()
	} else {
		w.Int(s.Router.Lull())
	}
	err := part(c)
	if err != nil || c.Outcome.Block != nil {
		w.Buf = w.Buf[:start]
	}
	return err
}

// query is a running query. The nodes answer at different instants. If a slot changes hands in
// between, two of them claim it or none does, and they are asked again.
//
// MIGRATE moves keys while their slot stays. If a slot is open for that, a round counts only
// when the rounds before and after it show that no key has moved.
type query struct {
	*Service
	rule     gather.Rule
	deadline int64           // on the monotonic clock
	extra    gather.Again    // follows the client's arguments
	targets  map[string]bool // they may have keys without having slots
	pause    time.Duration
	calm     calm
}

func (s *Service) newQuery(rule gather.Rule) *query {
	return &query{Service: s, rule: rule, deadline: clock.Real.Mono() + int64(s.timeout()), targets: map[string]bool{}}
}

func (q *query) left() time.Duration { return time.Duration(q.deadline - clock.Real.Mono()) }

// ask starts a round. This node computes its own part while the others compute theirs.
func (q *query) ask(c *command.Ctx) error {
	v := q.view
	answers := q.primaries(func(n *topology.Node) bool { return !n.Slots.Empty() || q.targets[n.ID] })
	if v.Down || len(answers) == 0 {
		return errDown
	}
	here := v.Myself
	if here.Replica && exec.SessionOf(c).Is(session.ReadOnly) && len(v.Migrating)+len(v.Importing) == 0 {
		here = here.Primary
	}
	own := slices.IndexFunc(answers, func(a *answer) bool { return a.node == here })
	if own >= 0 {
		answers[own].own = true
	}
	r := q.startRound(c, answers, own)
	if c.Outcome.Block != nil {
		r.cancel()
		c.Outcome.Block = nil
		return q.retry(c, command.ReplyError("TRYAGAIN The index is still being built"))
	}
	return r.await(c, r.cancel, func(c *command.Ctx) error {
		if own >= 0 && answers[own].failure() != nil {
			return answers[own].failure() // in the words of a single server
		}
		return q.conclude(c, answers)
	})
}

// startRound asks the other nodes, and computes answers[own] unless own is negative.
func (q *query) startRound(c *command.Ctx, answers []*answer, own int) *round {
	argv := c.Argv
	c.Argv = slices.Concat(argv, q.extra)
	defer func() { c.Argv = argv }()
	r := q.send(c, answers, q.left())
	if own >= 0 {
		answers[own].record(c, func(c *command.Ctx) error { return q.writePart(c, q.rule.Part) })
	}
	return r
}

const maxPause = 100 * time.Millisecond

// retry asks again after a pause, or returns why when the time is over.
func (q *query) retry(c *command.Ctx, why error) error {
	q.pause = min(2*q.pause+time.Millisecond, maxPause)
	if q.left() < 2*q.pause {
		return why
	}
	r := &round{cancel: func() {}}
	r.pending.Store(1)
	return r.await(c, clock.AfterFunc(clock.Real, q.pause, func() { q.arrived(r) }), q.ask)
}

func (q *query) conclude(c *command.Ctx, answers []*answer) error {
	known := len(q.targets)
	for _, a := range answers {
		if err := a.failure(); err != nil {
			return err
		}
		for _, id := range a.reply.At(atTargets).Texts() {
			q.targets[id] = true
		}
	}
	if !covers(answers, q.view) {
		q.calm = calm{}
		foundNewTargets := len(q.targets) > known
		if foundNewTargets {
			return q.ask(c)
		}
		return q.retry(c, errMoving)
	}
	answers = q.calm.confirm(answers)
	switch {
	case answers == nil && q.calm.disturbed:
		return q.retry(c, errMoving)
	case answers == nil:
		return q.ask(c)
	}
	parts := make([]client.Reply, len(answers))
	for i, a := range answers {
		parts[i] = a.reply.At(atPart)
	}
	err := q.rule.Merge(c, parts)
	if q.extra == nil && errors.As(err, &q.extra) {
		q.calm.candidate = nil
		return q.ask(c)
	}
	return err
}

// covers reports whether each slot in use is in exactly one answer, and whether all nodes that
// receive keys have answered.
func covers(answers []*answer, v *topology.View) bool {
	var ranges [][2]int64
	for _, a := range answers {
		for bounds := a.reply.At(atSlots).Elems; len(bounds) > 1; bounds = bounds[2:] {
			ranges = append(ranges, [2]int64{bounds[0].Int(), bounds[1].Int()})
		}
		for _, id := range a.reply.At(atTargets).Texts() {
			if !slices.ContainsFunc(answers, func(b *answer) bool { return b.node.ID == id }) {
				return false
			}
		}
	}
	slices.SortFunc(ranges, func(a, b [2]int64) int { return cmp.Compare(a[0], b[0]) })
	next := int64(0)
	for _, r := range append(ranges, [2]int64{hashslot.Slots, hashslot.Slots}) {
		for next < min(r[0], hashslot.Slots) && v.Owner(int(next)) == nil {
			next++
		}
		if r[0] != next || r[1] < r[0] || r[1] > hashslot.Slots {
			return false
		}
		next = r[1] + 1
	}
	return true
}

// calm follows the rounds since keys last moved.
type calm struct {
	moves     map[string]int64 // of the nodes with open slots
	candidate []*answer
	disturbed bool // keys moved before or during the last round
}

// confirm takes the answers of a round. It returns those that count, or nil.
func (c *calm) confirm(answers []*answer) []*answer {
	moves, moving := movesOf(answers)
	firstRound := c.moves == nil
	moved := !firstRound && !maps.Equal(moves, c.moves)
	switch {
	case len(moves) == 0:
		return answers
	case moving, moved:
		*c = calm{disturbed: true} // a pause follows, and what moves in that must not cause another
		return nil
	case firstRound:
		*c = calm{moves: moves}
		return nil
	}
	confirmed := c.candidate // no key has moved from the round before it to this one
	c.candidate = answers
	c.disturbed = false
	return confirmed
}

// movesOf returns the count of moves of each node with open slots, and whether keys are on their way.
func movesOf(answers []*answer) (moves map[string]int64, moving bool) {
	moves = map[string]int64{}
	for _, a := range answers {
		n := a.reply.At(atMoves)
		if n.Nil {
			continue
		}
		moves[a.node.ID] = n.Int()
		moving = moving || n.Int() < 0
	}
	return moves, moving
}
