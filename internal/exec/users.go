package exec

import (
	"slices"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/logs"
)

// This file applies the limits of users to requests. Package quota has the accounts.
//
// The limits come before the admission checks, so that a flood of refused commands is slowed too. They never apply to
// an administrative command that the user may run, or an operator could not take back a limit on the own user.

const (
	errUserClients = command.ReplyError("ERR max number of clients reached for this user (user-maxclients)")
	errUserBulk    = command.ReplyError("ERR argument exceeds maximum allowed size (user-max-bulk-len)")
)

// userLimits enforces the limits of users for one worker. It measures one session at a time, from its first request in
// a tick to its last, and then charges the account once.
type userLimits struct {
	w *worker

	session   *session.Session // the session that is being measured, or nil
	lane      *quota.Lane
	allowance quota.Allowance
	offset    quota.Cost // what spent adds to the session's counters
	turnEnd   clock.Mono // of an allowance that is a turn

	slows     bool // a request has had to wait for a rate
	postponed bool // the last tick has left out the turns
}

// hasTurn reports whether s comes back from a wait for its rate.
func hasTurn(s *session.Session) bool {
	return s.Is(session.Retrying) && s.Wait.Reason == command.ForRate
}

// beginTick postpones the turns of slowed users by one tick, if others are ready. These may have waited for one turn
// already, and their replies would leave only after the next.
func (u *userLimits) beginTick(ready []*netio.Conn) {
	isOther := func(c *netio.Conn) bool { return !hasTurn(session.Of(c)) }
	postpones := u.slows && !u.postponed && slices.ContainsFunc(ready, isOther)
	u.postponed = false
	for i := 0; postpones && i < len(ready); i++ {
		if !isOther(ready[i]) {
			session.Of(ready[i]).Set(session.Yielded, true)
			u.postponed = true
		}
	}
}

// admit decides about the request r of a session that is a Newcomer or Limited. spec is nil for an unknown command. It
// returns nil, a wait or the reply error.
func (u *userLimits) admit(r *request, spec *command.Spec, argv [][]byte) error {
	s := r.session
	if s.Is(session.Newcomer) && (!s.LoggedIn() || spec != nil && spec.Is(command.NoAuth)) {
		return u.checkSize(r, spec, argv) // the request may be for another user
	}
	spared := spec != nil && spec.Categories&command.CatAdmin != 0 && u.mayRun(s, spec, argv)
	if s.Is(session.Newcomer) && !s.Join(spared) && !spared {
		return errUserClients
	}
	waited := hasTurn(s)
	if waited {
		u.w.endRetry(s) // this wakes the next in the queue, which must not depend on how long the request takes
	}
	if spared {
		return nil
	}
	if s.Account.Rated {
		if !u.mayGoOn() && !u.begin(s, waited) {
			u.slows = true
			turn, end := s.Account.Lane.Wait()
			return &command.Wait{Reason: command.ForRate, Until: turn, Ended: end}
		}
		if !s.Is(session.Retrying) {
			u.offset.Bytes += int64(r.end - r.start)
		}
	}
	if r.skipped || r.end-r.start > s.MaxBulk() {
		return u.checkSize(r, spec, argv)
	}
	return nil
}

func (u *userLimits) mayRun(s *session.Session, spec *command.Spec, argv [][]byte) bool {
	return !s.Is(session.Restricted) ||
		spec.ArityOK(len(argv)) && u.w.acl.check(s.User(), spec, argv, s.DB).Reason == acl.Granted
}

// turnTime bounds the turn of a slowed user, whatever its commands cost. It is about one round trip of a neighbour.
const turnTime = 50 * time.Microsecond

// mayGoOn reports whether a session is being measured, and has something left of its allowance.
func (u *userLimits) mayGoOn() bool {
	return u.session != nil && u.spent().Within(u.allowance.Cost) &&
		(!u.allowance.Turn || u.w.engine.Clock.Mono() < u.turnEnd)
}

// inTurn reports whether the running request is that of a slowed user.
func (u *userLimits) inTurn() bool { return u.session != nil && u.allowance.Turn }

// begin gets an allowance for s, and reports whether s may go on. A request that has waited for something else may
// even without an allowance, because it would lose its place or its values.
func (u *userLimits) begin(s *session.Session, waited bool) (ok bool) {
	u.settle()
	u.allowance, ok = s.Account.Lane.Allow(u.w.turn.began, waited)
	ok = ok || s.Is(session.Retrying)
	if ok {
		u.session, u.lane, u.offset = s, s.Account.Lane, quota.Cost{}
		if u.allowance.Turn {
			u.turnEnd = u.w.engine.Clock.Mono().Add(turnTime)
		}
		before := u.spent()
		u.offset = quota.Cost{Commands: -before.Commands, Bytes: -before.Bytes}
	}
	return ok
}

// spent returns the cost of the requests since begin.
func (u *userLimits) spent() quota.Cost {
	s, o := u.session, &u.w.output
	sent := int64(s.Usage.NetOut) + int64(len(o.writer.Buf)-o.unqueued)
	return quota.Cost{Commands: int64(s.Calls) + u.offset.Commands, Bytes: sent + u.offset.Bytes}
}

// settle charges the session that is being measured, if there is one.
func (u *userLimits) settle() {
	if u.session != nil {
		u.lane.Charge(u.w.turn.began, u.spent())
		u.session, u.lane = nil, nil
	}
}

// refused makes a request that does not run cost as much as a command.
func (u *userLimits) refused() { u.offset.Commands++ }

// answered charges s for a command that has waited, and for its reply of size bytes.
func (u *userLimits) answered(s *session.Session, size int) {
	if s.Account.Rated && s.Account.Lane != nil {
		s.Account.Lane.Charge(u.w.turn.began, quota.Cost{Commands: 1, Bytes: int64(size)})
	}
	s.Book()
}

// join makes s, which has just logged in, count as a connection of its user. If it returns an error, the caller sends
// that and closes s. An administrator may stay without an account, for the commands that admit spares.
func (u *userLimits) join(s *session.Session) error {
	spared := s.Is(session.Priority) || s.User().Name() == acl.DefaultName
	if s.Is(session.Newcomer) && !s.Join(spared) && !spared {
		return errUserClients
	}
	return nil
}

// changed is called when a command has given s another user.
func (u *userLimits) changed(s *session.Session) {
	u.settle()
	if s.Is(session.Limited) && u.w.turn.owns(s) {
		s.Conn.Want(0) // the next request may have been found incomplete under another limit
		s.Conn.Expect(0, 0)
	}
}

// checkSize refuses a request with an argument above user-max-bulk-len. It lets a client log in with any password.
func (u *userLimits) checkSize(r *request, spec *command.Spec, argv [][]byte) error {
	s := r.session
	if r.skipped {
		u.offset.Bytes += s.Input.Skipper.Skipped()
		s.Input.Skipper = nil
		return errUserBulk
	}
	limit := s.MaxBulk()
	tooLong := slices.ContainsFunc(argv[1:], func(arg []byte) bool { return len(arg) > limit })
	if tooLong && s.LoggedIn() && (spec == nil || !spec.Is(command.NoAuth)) {
		return errUserBulk
	}
	return nil
}

// longestKept is the longest argument above user-max-bulk-len that is read, in bytes. Its request may turn out to be
// one of those that the limit spares.
const longestKept = 16 << 10

// awaitsTooMuch reports whether the incomplete request of s has announced an argument that is not worth reading.
func awaitsTooMuch(s *session.Session) bool {
	return s.Input.Parser.Announced() > max(s.MaxBulk(), longestKept) && s.Input.Debugger == nil
}

// skip drops the input of a request that is too large. When that ends, it adds a request in its place, which checkSize
// refuses. Like parse, it returns false if the window has to end.
func (win *window) skip(s *session.Session, lim resp.Limits) (done bool) {
	in := &s.Input
	n, last, err := in.Skipper.Next(s.Conn.In[in.Parsed:], lim)
	in.Parsed += n
	s.Active = win.limits.w.turn.now
	switch {
	case err != nil:
		win.grow(s, in.Parsed).err = err
	case last > 0:
		// The last bytes stand for the request, because only a session with input gets another tick after a wait.
		in.Parsed += last
		win.args = append(win.args, nil)
		win.add(s, nil, len(win.args)-1, in.Parsed-last)
		win.requests[len(win.requests)-1].skipped = true
		return false
	}
	return true
}

// ConfigureUsers applies the limits of users. The caller has locked all partitions.
func (e *Engine) ConfigureUsers() {
	e.Sessions.Accounts.Configure()
	e.pruneAccounts()
	e.Sessions.Each((*session.Session).ApplyLimits)
	for _, id := range quota.Settings {
		for user := range e.Config.ByUser(id) {
			if e.ACL.Get(user) == nil {
				e.Logf(logs.Warning, "%s names the user %q, who does not exist yet.", id.Name(), user)
			}
		}
	}
}

func (e *Engine) pruneAccounts() {
	e.Sessions.Accounts.Prune(func(user string) bool { return e.ACL.Get(user) != nil })
}
