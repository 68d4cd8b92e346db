package exec

import (
	"cmp"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/storage/keyspace"
)

// invalidator sends the invalidations of CLIENT TRACKING for one worker.
//
// An invalidation goes into its receiver's box while the key's partition is locked. No
// client can therefore learn of a change before the invalidation is on its way. The
// client that made the change gets its invalidation after its reply.
type invalidator struct {
	// actor describes the running command.
	actor trackingActor

	w     *worker
	table *tracking.Table

	withholding bool             // a blocked client is being served; hold its invalidations
	withheld    [][]byte         // invalidations to send after the blocked client's reply
	changes     tracking.Changes // the keys to broadcast at the end of this turn
	ids         []uint64
	message     resp.Writer
	evictedKey  []byte
}

// trackingActor is the tracking client whose command is running. The zero value is none.
type trackingActor struct {
	client   *tracking.Client
	inScript bool
}

// The beginnings of an invalidation, of a redirected one, and of the notice that the
// target of a redirection is gone.
var (
	invalidation           = pubsub.Heads{"", ">2\r\n$10\r\ninvalidate\r\n"}
	redirectedInvalidation = pubsub.Heads{"*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n", invalidation[1]}
	brokenRedirect         = pubsub.Heads{"", ">2\r\n$21\r\ntracking-redir-broken\r\n"}
)

// Track turns CLIENT TRACKING on for the session of a command, or changes its mode. Invalidations go to the session to,
// unless that is nil. Track returns false if to has closed meanwhile. The command has the flag command.VisitsLoops.
//
// Nothing has to stop for this. A write that misses the new client has begun before it, and holds its partitions until
// it ends, so the client reads its keys only afterwards.
func Track(c *command.Ctx, mode tracking.Mode, prefixes []string, to *session.Session) bool {
	var target *tracking.Target
	if to != nil {
		visit := func(_ session.View, to *session.Session) { target = to.TrackingTarget() }
		VisitSessions(c, []*session.Session{to}, visit, func(bool) {})
		if target == nil {
			return false
		}
	}
	workerOf(c).messages.tracker.enable(SessionOf(c), mode, prefixes, target)
	return true
}

func (t *invalidator) enable(s *session.Session, mode tracking.Mode, prefixes []string, target *tracking.Target) {
	c := &tracking.Client{ID: s.ID, Owner: s.Listener(), Mode: mode, Prefixes: prefixes, Target: target}
	c.Readable.Store(s.User().Readable())
	t.table.Enable(c)
	s.Push.Tracker = c
}

// applyACL limits the broadcast invalidations of the tracking client s to the keys that its user may now read. If s
// has lost access to some keys, it is told to empty its cache, because it will no longer learn of their changes.
func (t *invalidator) applyACL(s *session.Session) {
	c, now := s.Push.Tracker, s.User().Readable()
	before := c.Readable.Swap(now)
	if !now.Includes(before) {
		t.invalidateAll(c)
	}
}

// afterHandler adds the keys that s has just read to the tracking table, if its tracking mode asks for that.
func (t *invalidator) afterHandler(c *command.Ctx, s *session.Session) {
	who := t.actor.client
	t.actor = trackingActor{}
	if who == nil || !readsKeys(c.Spec) || who.Is(tracking.Broadcast) ||
		who.Is(tracking.OptIn) && !s.Push.Caching || who.Is(tracking.OptOut) && s.Push.Caching {
		return
	}
	for _, k := range c.Keys {
		t.table.Remember(k.Hash, k.B, who.ID)
	}
}

// readsKeys reports whether a client may cache what the command returns. For a script,
// the commands that it calls count instead.
func readsKeys(spec *command.Spec) bool {
	return spec.Is(command.ReadOnly) && !spec.Is(command.PubSub) && spec.Categories&command.CatScripting == 0
}

// endCaching ends CLIENT CACHING after the request that it was meant for. A transaction
// counts as one request, and CLIENT commands do not count. spec may be nil.
func endCaching(s *session.Session, spec *command.Spec) {
	if spec != nil && spec.Parent() != nil && spec.Parent().Name == "client" {
		return
	}
	if !s.Is(session.InMulti | session.Held) {
		s.Push.Caching = false
	}
}

// The most entries that one command and one cron evict from a tracking table that exceeds tracking-table-max-keys.
const (
	commandEvictions = 100
	cronEvictions    = 10_000
)

// beforeRequest keeps the tracking table within its limit.
func (t *invalidator) beforeRequest() {
	if t.table.Active() {
		t.evict(commandEvictions)
		t.w.messages.mailbox.deliver()
	}
}

// evict removes up to n entries and invalidates their keys.
func (t *invalidator) evict(n int) {
	limit := t.w.engine.Config.Int(config.TrackingTableMaxKeys)
	for ; limit > 0 && n > 0 && t.table.Keys() > limit; n-- {
		key, ids, ok := t.table.Evict(t.w.tx.Rand(), t.evictedKey[:0], t.ids[:0])
		t.evictedKey, t.ids = key, ids
		if !ok {
			return
		}
		t.invalidate(key, nil)
	}
}

// Changed implements keyspace.Tracker.
func (t *invalidator) Changed(tx *keyspace.Txn, k keyspace.Key, byCommand bool) {
	if t.table.Active() {
		t.changed(tx, k, byCommand)
	}
}

func (t *invalidator) changed(tx *keyspace.Txn, k keyspace.Key, byCommand bool) {
	defer t.w.turn.resumeSection(t.w.turn.endSection())
	by := uint64(0)
	if byCommand && t.actor.client != nil && !t.actor.inScript { // NOLOOP does not cover scripts
		by = t.actor.client.ID
	}
	t.changes.Note(t.table, tx.DB(), k.B, by)
	t.ids = t.table.Take(k.Hash, k.B, t.ids[:0])
	if len(t.ids) > 0 {
		t.invalidate(k.B, t.actor.client)
	}
}

// invalidate sends an invalidation for key to the clients in t.ids. by is the tracking client that changed the key, or
// nil.
func (t *invalidator) invalidate(key []byte, by *tracking.Client) {
	m := &t.message
	m.Buf = m.Buf[:0]
	m.Array(1)
	m.Bulk(key)
	for _, id := range t.ids {
		c := t.table.Clients.Find(id)
		if c == nil || c.Is(tracking.Broadcast) || c == by && c.Is(tracking.NoLoop) {
			continue
		}
		t.send(c, m.Buf)
	}
	const kept = 16 << 10
	if cap(m.Buf) > kept || cap(t.ids) > kept {
		m.Buf, t.ids, t.evictedKey = nil, nil, nil
	}
}

// Flushed implements keyspace.Tracker. It invalidates everything, in all databases.
func (t *invalidator) Flushed(*keyspace.Txn) {
	if !t.table.Active() {
		return
	}
	defer t.w.turn.resumeSection(t.w.turn.endSection())
	t.table.Flush()
	all := t.table.Clients.All()
	slices.SortFunc(all, func(a, b *tracking.Client) int { return cmp.Compare(a.ID, b.ID) })
	for _, c := range all {
		t.invalidateAll(c)
	}
}

func (t *invalidator) invalidateAll(c *tracking.Client) {
	null := resp.Writer{Proto3: c.Owner.(*pubsub.Client).Owner.(*session.Session).Proto3}
	null.Null()
	t.send(c, null.Buf)
}

// broadcast sends the changes of this turn to the clients in broadcasting mode.
func (t *invalidator) broadcast() {
	if !t.changes.Empty() {
		t.changes.Tell(t.table, t.send)
	}
}

// send sends keys, a RESP value, to c or to the target of its redirection.
func (t *invalidator) send(c *tracking.Client, keys []byte) {
	switch to := c.Target; {
	case t.withholding && c == t.actor.client:
		t.withheld = append(t.withheld, slices.Clone(keys))
	case to == nil:
		t.w.messages.publisher.Send(c.Owner.(*pubsub.Client), &invalidation, keys)
	case to.Gone.Load():
		c.Broken.Store(true)
		id := resp.Writer{}
		id.Int(int64(to.ID))
		t.w.messages.publisher.Send(c.Owner.(*pubsub.Client), &brokenRedirect, id.Buf)
	default:
		t.w.messages.publisher.Send(to.Owner.(*pubsub.Client), &redirectedInvalidation, keys)
	}
}

// withhold keeps back the invalidations for the client whose blocked command runs next.
func (t *invalidator) withhold() { t.withholding = true }

// takeWithheld ends withhold and returns the invalidations, for sendWithheld.
func (t *invalidator) takeWithheld() [][]byte {
	withheld := t.withheld
	t.withholding, t.withheld = false, nil
	return withheld
}

// sendWithheld sends s the invalidations that takeWithheld returned. It runs on the loop of s, after the reply to the
// blocked command.
func (t *invalidator) sendWithheld(s *session.Session, withheld [][]byte) {
	if c := s.Push.Tracker; c != nil {
		for _, keys := range withheld {
			t.send(c, keys)
		}
	}
	t.w.messages.mailbox.deliver()
}
