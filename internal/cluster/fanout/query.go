package fanout

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// Indexes into the array with which a node replies to a query.
const (
	atSlots   = iota // the first and last slot of each range that the node serves
	atTargets        // IDs of the targets of the node's migrating slots
	atMoves          // the result of route.Router.PauseMoves; null if no slot is migrating or importing
	atPart
	elements
)

const (
	errDown    = command.ReplyError("CLUSTERDOWN The cluster is down")
	errNoSlots = command.ReplyError("CLUSTERDOWN This shard serves no slots")
	errMoving  = command.ReplyError("TRYAGAIN Slots or keys kept moving during the query")
)

// writePart writes this node's partial result of a query, preceded by the slots that it covers and their migration
// state.
func (s *Service) writePart(c *command.Ctx, part command.Handler) error {
	v, w := s.view, c.W
	switch {
	case v.Down:
		return errDown
	case s.lacksDefinitions():
		return errNoSlots
	}
	start := w.Mark()
	w.Array(elements)

	// If this node has become a replica, the sender's view is stale. Claim no slots: the data may be far behind.
	if askedByMistake := v.Myself.Replica && exec.SessionOf(c).Is(session.Node); askedByMistake {
		w.Array(0)
	} else {
		writeRanges(w, v.ShardSlots())
	}
	w.Array(len(v.Migrating))
	for _, target := range v.Migrating {
		w.BulkString(target.ID)
	}
	if v.HasOpenSlots() {
		w.Int(s.Router.PauseMoves())
	} else {
		w.Null()
	}

	err := part(c)
	if err != nil {
		w.Buf = w.Buf[:start]
	}
	return err
}

// writeRanges writes the first and the last slot of each range, in one flat array.
func writeRanges(w *resp.Writer, slots *hashslot.SlotSet) {
	mark := w.Mark()
	count := 0
	for first, last := range slots.Ranges() {
		w.Int(int64(first))
		w.Int(int64(last))
		count += 2
	}
	w.PatchArray(mark, count)
}

// query is a running query. The nodes answer at different instants. If a slot changes hands in
// between, two of them claim it or none does, and they are asked again.
//
// MIGRATE moves keys without changing the owner of their slot. So while a slot is migrating, the answers of a round are
// valid only if the rounds before and after it show that no key has moved.
type query struct {
	attempts
	rule    gather.Rule
	extra   gather.Again    // arguments that the rule appends to the client's
	targets map[string]bool // IDs of migration targets, which may have keys but no slots
	tracker moveTracker
}

func (s *Service) newQuery(rule gather.Rule) *query {
	q := &query{attempts: attempts{Service: s}, rule: rule, targets: map[string]bool{}}
	q.renewDeadline()
	return q
}

// attempts spaces the rounds of one request, and bounds their time.
type attempts struct {
	*Service
	deadline clock.Mono
	pause    time.Duration // delay before the most recent retry
}

func (a *attempts) renewDeadline() { a.deadline = clock.Real.Mono().Add(a.timeout()) }

func (a *attempts) timeLeft() time.Duration { return a.deadline.Sub(clock.Real.Mono()) }

const maxPause = 100 * time.Millisecond

// backOff returns the pause before another round, or nil if the deadline is too close.
func (a *attempts) backOff() *round {
	a.pause = min(2*a.pause+time.Millisecond, maxPause)
	if a.timeLeft() < 2*a.pause {
		return nil
	}
	return &round{over: event.After(a.pause)}
}

// standsFor returns the node whose part this one computes. After READONLY, a replica answers in place of its primary.
func (s *Service) standsFor(c *command.Ctx) *topology.Node {
	me := s.view.Myself
	if me.Replica && exec.SessionOf(c).Is(session.ReadOnly) && !s.view.HasOpenSlots() {
		return me.Primary
	}
	return me
}

// ask starts a round. This node computes its own part while the others compute theirs.
func (q *query) ask(c *command.Ctx) error {
	v := q.view
	answers := q.primaries(func(n *topology.Node) bool { return !n.Slots.Empty() || q.targets[n.ID] })
	if v.Down || len(answers) == 0 {
		return errDown
	}

	here := q.standsFor(c)
	own := slices.IndexFunc(answers, func(a *answer) bool { return a.node == here })
	if own >= 0 {
		answers[own].own = true
	}

	r := q.startRound(c, answers, own)
	if c.Budget().ShouldWait() {
		r.cancel()
		return q.restartWith(c, q.ask)
	}
	if own >= 0 && command.WaitOf(answers[own].reply.Err) != nil {
		r.cancel()
		return q.retry(c, command.ReplyError("TRYAGAIN The index is still being built"))
	}
	return r.await(c, r.cancel, func(c *command.Ctx) error {
		if own >= 0 && answers[own].failure() != nil {
			return answers[own].failure() // the same error text as on a standalone server
		}
		return q.conclude(c, answers)
	})
}

// startRound asks the other nodes, and computes answers[own] unless own is negative.
func (q *query) startRound(c *command.Ctx, answers []*answer, own int) *round {
	r := q.send(c, request{}.with(slices.Concat(c.Argv, q.extra)...), answers, q.timeLeft())
	if own >= 0 {
		q.recordPart(c, answers[own], q.rule.Part, q.extra)
	}
	return r
}

// recordPart computes this node's answer to the command of c, with extra arguments.
func (s *Service) recordPart(c *command.Ctx, own *answer, part command.Handler, extra gather.Again) {
	argv := c.Argv
	c.Argv = slices.Concat(argv, extra)
	defer func() { c.Argv = argv }()
	own.record(c, func(c *command.Ctx) error { return s.writePart(c, part) })
}

// partsOf returns what the rule's Part has written in each answer.
func partsOf(answers []*answer) []client.Reply {
	parts := make([]client.Reply, len(answers))
	for i, a := range answers {
		parts[i] = a.reply.At(atPart)
	}
	return parts
}

// retry starts another round after a backoff. If the deadline is too close, it returns the error why instead.
func (q *query) retry(c *command.Ctx, why error) error {
	if pause := q.backOff(); pause != nil {
		return pause.await(c, nil, q.ask)
	}
	return why
}

// conclude ends a round. It replies to the client if the answers cover each key exactly once, and otherwise asks again.
func (q *query) conclude(c *command.Ctx, answers []*answer) error {
	if q.lacksDefinitions() { // this group lost its last slots during the round
		return errNoSlots
	}
	knownTargets := len(q.targets)
	for _, a := range answers {
		if a.hasNoSlots() { // a newer view will say where that node's slots have gone
			return q.retry(c, a.failure())
		}
		if err := a.failure(); err != nil {
			return err
		}
		for _, id := range a.reply.At(atTargets).Texts() {
			q.targets[id] = true
		}
	}

	if !covers(answers, q.view) {
		q.tracker = moveTracker{}
		foundNewTargets := len(q.targets) > knownTargets
		if foundNewTargets {
			return q.ask(c)
		}
		return q.retry(c, errMoving)
	}

	answers = q.tracker.confirm(answers)
	switch {
	case answers == nil && q.tracker.disturbed:
		return q.retry(c, errMoving)
	case answers == nil:
		return q.ask(c)
	}
	return q.merge(c, answers)
}

// merge merges the partial results and replies to the client. If the rule asks for the query to be repeated with extra
// arguments, merge starts another round instead.
func (q *query) merge(c *command.Ctx, answers []*answer) error {
	err := q.rule.Merge(c, partsOf(answers))
	if c.Budget().ShouldWait() && errors.Is(err, budget.ErrMemory) {
		return q.restartWith(c, func(c *command.Ctx) error { return q.merge(c, answers) })
	}
	if q.extra == nil && errors.As(err, &q.extra) {
		q.tracker.candidate = nil
		return q.ask(c)
	}
	return err
}

// restartWith returns budget.ErrMemory, so that the query waits for other reads to release memory. The query then
// resumes with step, or starts over if it had not blocked before.
func (q *query) restartWith(c *command.Ctx, step command.Handler) error {
	if c.Resumed != nil {
		c.Resumed.Job = &round{resume: func(c *command.Ctx) error {
			q.renewDeadline() // time spent waiting for memory does not count toward the timeout
			return step(c)
		}}
	}
	return budget.ErrMemory
}

// covers reports whether each slot in use is in exactly one answer, and whether all nodes that
// receive keys have answered.
func covers(answers []*answer, v *topology.View) bool {
	var ranges []slotRange
	for _, a := range answers {
		for bounds := a.reply.At(atSlots).Elems; len(bounds) > 1; bounds = bounds[2:] {
			ranges = append(ranges, slotRange{bounds[0].Int(), bounds[1].Int()})
		}
		for _, id := range a.reply.At(atTargets).Texts() {
			answered := slices.ContainsFunc(answers, func(other *answer) bool { return other.node.ID == id })
			if !answered {
				return false
			}
		}
	}
	return coversOwnedSlots(ranges, v)
}

// slotRange is a range of slots as another node reports it, so it may be invalid.
type slotRange struct{ first, last int64 }

// coversOwnedSlots reports whether every slot with an owner in v is in one of the ranges, and no ranges overlap. It
// sorts ranges.
func coversOwnedSlots(ranges []slotRange, v *topology.View) bool {
	next := int64(0) // the first slot not yet accounted for
	skipUnowned := func(end int64) {
		for next < end && v.Owner(int(next)) == nil {
			next++
		}
	}

	slices.SortFunc(ranges, func(a, b slotRange) int { return cmp.Compare(a.first, b.first) })
	for _, r := range ranges {
		if r.last < r.first || r.last >= hashslot.Slots {
			return false
		}
		skipUnowned(r.first)
		if r.first != next {
			return false
		}
		next = r.last + 1
	}
	skipUnowned(hashslot.Slots)
	return next == hashslot.Slots
}

// moveTracker compares consecutive rounds of a query, to find a round during which MIGRATE moved no keys.
type moveTracker struct {
	moves     map[string]int64 // MIGRATE count by node ID, for nodes with migrating or importing slots
	candidate []*answer        // the last round's answers; valid if the next round shows no move either
	disturbed bool             // keys moved before or during the last round
}

// confirm records the answers of a round. It returns answers during which no key can have moved, from this round or the
// previous one, or nil if another round is needed.
func (t *moveTracker) confirm(answers []*answer) []*answer {
	moves, moving := movesOf(answers)
	firstRound := t.moves == nil
	moved := !firstRound && !maps.Equal(moves, t.moves)
	switch {
	case len(moves) == 0:
		return answers
	case moving, moved:
		// Forget the counts. The query now backs off, and moves during the backoff must not cause another backoff.
		*t = moveTracker{disturbed: true}
		return nil
	case firstRound:
		*t = moveTracker{moves: moves}
		return nil
	}
	confirmed := t.candidate // the rounds before and after the candidate show no move
	t.candidate = answers
	t.disturbed = false
	return confirmed
}

// movesOf returns the MIGRATE count of each node that has migrating or importing slots, and whether any keys are in
// transit.
func movesOf(answers []*answer) (moves map[string]int64, moving bool) {
	moves = map[string]int64{}
	for _, a := range answers {
		n := a.reply.At(atMoves)
		if n.Nil {
			continue
		}
		moves[a.node.ID] = n.Int()
		moving = moving || n.Int() == route.KeysMoving
	}
	return moves, moving
}
