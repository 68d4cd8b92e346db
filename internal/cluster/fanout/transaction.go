package fanout

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

// A transaction cannot wait for other nodes once it has begun. But all its commands are known before that, and it
// writes only to this shard. So EXEC first fetches the other shards' parts, and holds no lock while it waits. Each
// shard computes them in one transaction, so all queries see it in the same state. Then the commands run as usual. A
// query computes this shard's part when its turn comes, and so sees the writes before it.

const (
	errOpenSlots = command.ReplyError("TRYAGAIN A transaction cannot query all shards while MIGRATE moves a slot")
	errSwitched  = command.ReplyError(
		"ERR A transaction cannot query all shards after it has changed its database, user or protocol")
)

// transaction is an EXEC that has queries for all shards.
type transaction struct {
	attempts
	local   command.Handler // the ordinary handler of EXEC
	as      destination     // what the other shards have answered for
	queries []*queuedQuery
	next    int // index in queries of the first one that has not run yet
}

// queuedQuery is one query of a transaction.
type queuedQuery struct {
	session.Queued
	rule   gather.Rule
	extra  gather.Again // arguments that the rule appends to the client's
	others []*answer    // the answers of the other shards in the last round
}

// Exec runs EXEC, whose single-server handler is local. It discards a transaction with a change for all primaries,
// since the others could not make that change in the same step.
func (s *Service) Exec(c *command.Ctx, local command.Handler) error {
	from := exec.SessionOf(c)
	queue := from.Multi.Queue
	if queue == nil || queue.NeedsAll == nil || !c.Tx.Locks.All() || from.Is(replays|nodes) {
		return local(c)
	}
	if r := roundOf(c); r != nil {
		return r.resume(c)
	}

	t := &transaction{attempts: attempts{Service: s}, local: local, as: actingFor(c)}
	for _, q := range queue.Commands {
		rule, spans := s.Rules[q.Spec.Name]
		switch {
		case !spans:
		case rule.Merge == nil && len(s.otherPrimaries()) > 0:
			queue.Abort()
			_ = local(c) // ends the transaction, with an error that gives no reason
			why := strings.TrimPrefix(errNested(q.Spec).Error(), "ERR ")
			return command.ReplyError("EXECABORT Transaction discarded because of: " + why)
		case rule.Merge != nil && !s.hasAllKeys() && !asksForLocal(c, q, rule):
			t.queries = append(t.queries, &queuedQuery{Queued: q, rule: rule})
		}
	}
	if len(t.queries) == 0 {
		return local(c)
	}
	t.renewDeadline()
	return t.ask(c)
}

// rehearse calls step in the place of the queued command q. c is the EXEC.
func rehearse(c *command.Ctx, q session.Queued, step command.Handler) error {
	return exec.Rehearse(c, q, &command.Wait{Job: &round{resume: step}})
}

func asksForLocal(c *command.Ctx, q session.Queued, rule gather.Rule) (local bool) {
	if rule.Local != nil {
		_ = rehearse(c, q, func(c *command.Ctx) error { // the query reports an error when its turn comes
			local = rule.Local(c)
			return nil
		})
	}
	return local
}

// ask starts a round.
func (t *transaction) ask(c *command.Ctx) error {
	if t.view.Down || t.lacksDefinitions() {
		return t.run(c) // each query replies with the reason
	}
	here := t.standsFor(c)
	others := t.primaries(func(n *topology.Node) bool { return n != here && !n.Slots.Empty() })
	r := t.send(c, t.request(), others, t.timeLeft())
	return r.await(c, r.cancel, func(c *command.Ctx) error {
		t.distribute(others)
		return t.conclude(c)
	})
}

// request returns what the other shards are asked. A single query needs no transaction, which would hold up their
// other clients.
func (t *transaction) request() (r request) {
	if len(t.queries) > 1 {
		r = r.with([]byte("MULTI"))
	}
	for _, q := range t.queries {
		r = r.with(slices.Concat(q.Argv, q.extra)...)
	}
	if len(t.queries) > 1 {
		r = r.with([]byte("EXEC"))
	}
	return r
}

// distribute gives each query its share of the answers to request.
func (t *transaction) distribute(others []*answer) {
	for i, q := range t.queries {
		q.others = nil
		for _, a := range others {
			share := *a
			if len(t.queries) > 1 && a.failure() == nil {
				share.reply = a.reply.At(i)
			}
			q.others = append(q.others, &share)
		}
	}
}

// conclude ends a round. It runs the transaction, unless another round can give a query what it lacks.
func (t *transaction) conclude(c *command.Ctx) error {
	noPart := func(c *command.Ctx) error {
		c.W.Null()
		return nil
	}
	again := false
	for _, q := range t.queries {
		_, err := t.complete(c, q, noPart)
		if err == errMoving || slices.ContainsFunc(q.others, (*answer).hasNoSlots) {
			if pause := t.backOff(); pause != nil {
				return pause.await(c, nil, t.ask)
			}
			return t.run(c)
		}
		if err == nil && q.extra == nil && q.isPreliminary() {
			err = rehearse(c, q.Queued, func(c *command.Ctx) error { return t.merge(c, q, q.rule) })
			again = errors.As(err, &q.extra) || again
		}
	}
	if again {
		return t.ask(c)
	}
	return t.run(c)
}

func (q *queuedQuery) isPreliminary() bool {
	return q.rule.Preliminary != nil && slices.ContainsFunc(partsOf(q.others), q.rule.Preliminary)
}

// complete adds this shard's answer, computed with part, to those of the others. It fails unless together they hold
// each key exactly once.
func (t *transaction) complete(c *command.Ctx, q *queuedQuery, part command.Handler) ([]*answer, error) {
	answers := slices.Clone(q.others)
	if here := t.standsFor(c); here != nil && !here.Replica && !here.Slots.Empty() {
		own := &answer{node: here, own: true}
		t.recordPart(c, own, part, q.extra)
		if own.failure() != nil {
			return nil, own.failure() // the same error text as on a standalone server
		}
		answers = append(answers, own)
	}
	if t.view.Down || len(answers) == 0 {
		return nil, errDown
	}
	slices.SortFunc(answers, func(a, b *answer) int { return cmp.Compare(a.node.ID, b.node.ID) })
	for _, a := range answers {
		if err := a.failure(); err != nil {
			return nil, err
		}
	}
	// No later round could confirm that no key has moved between the others' answers and this shard's.
	if moves, _ := movesOf(answers); len(moves) > 0 {
		return nil, errOpenSlots
	}
	if !covers(answers, t.view) {
		return nil, errMoving
	}
	return answers, nil
}

// merge writes the reply to q, which is the command of c.
func (t *transaction) merge(c *command.Ctx, q *queuedQuery, rule gather.Rule) error {
	answers, err := t.complete(c, q, rule.Part)
	if err != nil {
		return err
	}
	return rule.Merge(c, partsOf(answers))
}

// run runs the queued commands.
func (t *transaction) run(c *command.Ctx) error {
	t.running = t
	defer func() { t.running = nil }()
	return t.local(c)
}

// answer replies to a query of the running transaction. t is nil if EXEC has found nothing to ask.
func (t *transaction) answer(c *command.Ctx, rule gather.Rule) error {
	if t == nil { // an earlier command of the transaction has given slots away
		return errMoving
	}
	i := slices.IndexFunc(t.queries[t.next:], func(q *queuedQuery) bool { return &q.Argv[0] == &c.Argv[0] })
	if i < 0 || actingFor(c) != t.as {
		return errSwitched
	}
	q := t.queries[t.next+i]
	t.next += i + 1
	return t.merge(c, q, rule)
}
