package exec

import (
	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/telemetry/history"
)

// caller is the command.Caller of a frame. It is how a handler reaches back to its session
// and its worker.
type caller struct {
	worker *worker
	frame  *frame
}

// SessionOf returns the session for which a command runs. The handler is no longer preemptible afterwards. If it has
// already been preempted, SessionOf waits for the worker lock.
func SessionOf(c *command.Ctx) *session.Session {
	by := c.Caller.(*caller)
	by.worker.turn.endSection()
	return by.frame.session
}

// workerOf returns the worker that runs a command. Like SessionOf, it ends the handler's preemptible section.
func workerOf(c *command.Ctx) *worker {
	w := c.Caller.(*caller).worker
	w.turn.endSection()
	return w
}

// EngineOf returns the engine that runs a command. A handler that is preemptible may use only those
// parts of it that are safe for concurrent use.
func EngineOf(c *command.Ctx) *Engine { return c.Caller.(*caller).worker.engine }

// FollowsWrite reports whether the transaction or script around a command has effects that are not in the feed yet.
func FollowsWrite(c *command.Ctx) bool { return workerOf(c).effects.pending() }

// Preemptible calls f in a preemptible section (see section.go), so that the command is detached if f is slow. It is
// for handlers that are not otherwise preemptible.
func Preemptible(c *command.Ctx, f func()) {
	t := &workerOf(c).turn
	t.beginSection()
	f()
	t.endSection()
}

// MayRun reports whether the user of a command may run another command line too. The line starts
// with the original name, even if that was renamed. It logs nothing.
func MayRun(c *command.Ctx, line ...string) bool {
	s, w := SessionOf(c), workerOf(c)
	if !s.Is(session.Restricted) {
		return true
	}
	argv := make([][]byte, len(line))
	for i, word := range line {
		argv[i] = []byte(word)
	}
	spec := command.Select(w.engine.Table.LookupReplayed(argv[0]), argv)
	return spec != nil && w.acl.check(s.User(), spec, argv, s.DB).Reason == acl.Granted
}

// ReadablePatterns returns glob patterns for the keys that a command may read without naming them.
func ReadablePatterns(c *command.Ctx) []string {
	by := c.Caller.(*caller)
	if by.ReadsAllKeys() {
		return []string{"*"}
	}
	return EngineOf(c).ACL.ReadablePatterns(by.frame.session.User(), by.worker.acl.requestFor(c, c.Tx.DB()))
}

// NoteEvent adds an event to the server's history, saying what the command did and for which user. It skips commands
// replayed from an AOF.
func NoteEvent(c *command.Ctx, kind history.Kind, what string) {
	switch s := SessionOf(c); {
	case s.Is(session.Primary):
		EngineOf(c).Stats.History.Events.Add(c.Now().Unix(), kind, what+" by the primary")
	case !s.Is(session.Internal):
		EngineOf(c).Stats.History.Events.Add(c.Now().Unix(), kind, what+" by "+s.User().Name())
	}
}

// SetProto switches the session of a command to RESP 2 or 3, starting with this reply.
func SetProto(c *command.Ctx, proto int) {
	SessionOf(c).Proto3, c.W.Proto3 = proto == 3, proto == 3
}

// ResetSession gives the session of a command the state of a new connection.
func ResetSession(c *command.Ctx) {
	s, w := SessionOf(c), workerOf(c)
	w.stopMessages(s)
	// Ending the watches locks partitions, so what protected the subscriptions has to go first.
	w.messages.admitPins()
	w.tx.Unlock()
	w.multi.reset(s)
	s.DB, s.Name = 0, ""
	s.Set(session.ReplyOff|session.ReplySkip|session.NoEvict|session.NoTouch, false)
	s.Set(session.ImportSource|session.Node|session.ReadOnly|session.Unlimited, false)
	SetProto(c, 2)
	s.LogOut()
	w.users.changed(s)
}

// stopMessages ends the subscriptions, the monitoring and the tracking of s, which is on the worker's loop.
func (w *worker) stopMessages(s *session.Session) {
	s.StopListening()
	w.messages.mailbox.unsubscribed(s)
	s.StopTracking()
}

// ViewOf returns the session.View that a handler needs to describe sessions, as in CLIENT LIST.
func ViewOf(c *command.Ctx) session.View { return workerOf(c).turn.view() }

// RecorderOf returns the statistics of the worker that runs a command.
func RecorderOf(c *command.Ctx) *measure.Recorder { return &workerOf(c).stats }

// Time returns the reply of TIME. Within a transaction or script it stands still.
func Time(c *command.Ctx) clock.UnixMicro { return workerOf(c).turn.wallTime(c) }

// BeforeFlush lets the cluster, if there is one, refuse a command that deletes keys without naming them. The command
// has stopped the world.
func BeforeFlush(c *command.Ctx) error {
	if cluster := EngineOf(c).cluster; cluster != nil {
		return cluster.BeforeFlush(WorldOf(c), SessionOf(c))
	}
	return nil
}

const errWrongPass = command.ReplyError("WRONGPASS invalid username-password pair or user is disabled.")

// Authenticate logs the session of a command in, or returns the reply error. For wrong credentials it adds an entry to
// ACL LOG, and leaves the session as it was. If the user has too many connections, the session closes after the reply.
func Authenticate(c *command.Ctx, name, password []byte) error {
	s, w := SessionOf(c), workerOf(c)
	user := w.engine.ACL.Authenticate(name, password)
	if user == nil {
		w.acl.logDenial(s, acl.DeniedAuth, s.ACLContext(), string(c.Argv[0]), string(name))
		return errWrongPass
	}
	logIn(c, user)
	err := w.users.join(s)
	if err != nil {
		w.limits.turnAway(s)
	}
	return err
}

// logIn gives the session of a command another user. It closes the session after the reply if the session receives
// messages that this user may not have.
func logIn(c *command.Ctx, user *acl.User) {
	s := SessionOf(c)
	s.LogIn(user)
	workerOf(c).users.changed(s)
	workerOf(c).acl.checkStreams(s)
}

// ErrUserOff is the reply to a request to act for a user who cannot log in.
var ErrUserOff = command.ErrNoPermission("The user does not exist or is disabled")

// Impersonate makes the session of a command act for the named user. It needs no password, so the present user must be
// allowed to set one, with ACL SETUSER. Otherwise it returns a NOPERM error, and adds an entry to ACL LOG.
func Impersonate(c *command.Ctx, name []byte) error {
	s, w := SessionOf(c), workerOf(c)
	user := w.engine.ACL.Get(string(name))
	if user == s.User() {
		return nil
	}
	setUser := w.engine.Table.Find([]byte("acl|setuser"))
	if setUser == nil {
		return command.ErrNoPermission("Acting for another user needs ACL SETUSER, which is renamed")
	}
	argv := [][]byte{[]byte("acl"), []byte("setuser"), name}
	if denial, ok := w.acl.authorize(s, setUser, argv, s.DB, acl.TopLevel); !ok {
		return command.ErrNoPermission(denial.Message(s.User(), setUser))
	}
	if user == nil || !user.On() {
		return ErrUserOff
	}
	logIn(c, user)
	return nil
}

func (c *caller) Unlimited() bool { return c.frame.session.Is(session.Unlimited) }

func (c *caller) MaxBulk() int { return c.frame.session.MaxBulk() }

func (c *caller) Library() string { return c.frame.session.Library.Recognized }

func (c *caller) WantsValkeyReplies() bool {
	s := c.frame.session
	setting := c.worker.engine.Config.Int(config.ModuleReplies)
	switch {
	case s.Is(session.Internal | session.SlotImport): // nobody reads the replies
		return false
	// For a request from another node, that node's setting applies instead of ours.
	case setting == config.RepliesByLibrary || s.Is(session.Node):
		return s.Library.OfValkey
	}
	return setting == config.RepliesOfValkey
}

func (c *caller) ReadsAllKeys() bool {
	w, s, cmd := c.worker, c.frame.session, &c.frame.ctx
	return !s.Is(session.Restricted) || w.engine.ACL.ReadsAllKeys(s.User(), w.acl.requestFor(cmd, s.DB))
}

func (c *caller) MayUsePrefixes(prefixes []string, write bool) bool {
	w, s, cmd := c.worker, c.frame.session, &c.frame.ctx
	return !s.Is(session.Restricted) ||
		w.engine.ACL.MayUsePrefixes(s.User(), w.acl.requestFor(cmd, cmd.Tx.DB()), prefixes, write)
}

func (c *caller) MayUseKey(key []byte, write bool) bool {
	w, s, cmd := c.worker, c.frame.session, &c.frame.ctx
	return !s.Is(session.Restricted) ||
		w.engine.ACL.MayUseKey(s.User(), w.acl.requestFor(cmd, cmd.Tx.DB()), key, write)
}

func (c *caller) Replicated() bool { return c.worker.engine.Feed.HasBacklog() }

// The remaining methods implement the session of the pub/sub commands.

func (c *caller) Hub() *pubsub.Hub { return c.worker.engine.Sessions.Hub }

func (c *caller) Subscriptions(k pubsub.Kind) int { return c.frame.session.Push.Subscriptions(k) }

// beforeSubscriptionChange sends the messages that the running transaction has published so far, so that they reach the
// clients that were subscribed at the time.
func (c *caller) beforeSubscriptionChange() { c.worker.messages.sendEarly() }

func (c *caller) Subscribe(k pubsub.Kind, name []byte) {
	c.beforeSubscriptionChange()
	c.frame.session.Subscribe(k, name)
}

func (c *caller) Unsubscribe(k pubsub.Kind, name []byte) {
	c.beforeSubscriptionChange()
	if s := c.frame.session; s.Push.Listener != nil && s.Push.Listener.Unsubscribe(k, name) {
		c.worker.messages.mailbox.unsubscribed(s)
	}
}

func (c *caller) UnsubscribeOldest(k pubsub.Kind) (name []byte) {
	c.beforeSubscriptionChange()
	s := c.frame.session
	if s.Push.Listener == nil {
		return nil
	}
	name = s.Push.Listener.UnsubscribeOldest(k)
	if name != nil {
		c.worker.messages.mailbox.unsubscribed(s)
	}
	return name
}

func (c *caller) Publish(k pubsub.Kind, channel, message []byte) int {
	e := c.worker.engine
	inGroup := e.Durability.Grouped()
	// In a quorum group, a leader has already forwarded a message that is replayed or comes from another shard.
	isRepeated := inGroup && c.frame.session.Is(session.Internal|session.Shard)
	if e.cluster != nil && !isRepeated {
		c.worker.messages.publisher.Forward(e.cluster, k, channel, message)
	}
	if (e.cluster == nil || inGroup) && !admission.ExemptFromPause(e.State, channel) {
		c.frame.ctx.Outcome.Published = c.frame.ctx.Replicated()
	}
	if c.worker.messages.pinning {
		c.worker.messages.pin(channel)
	}
	return c.worker.messages.publisher.Publish(k, channel, message)
}

func (c *caller) Confirm(ctx *command.Ctx, write func(w *resp.Writer)) {
	s := c.frame.session
	if !s.Is(session.Muted) {
		write(ctx.W)
		return
	}
	w := resp.Writer{Proto3: s.Proto3}
	write(&w)
	c.worker.messages.publisher.Tell(s.Listener(), w.Buf, true)
}
