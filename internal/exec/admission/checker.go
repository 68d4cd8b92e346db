package admission

import (
	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
)

// Check is the admission check of a service. It returns nil, a *command.Wait or the reply error.
// All loops call it concurrently, each with its worker lock held.
type Check func(r *Request) error

// Services is the checks that services have installed. The zero value has none.
type Services struct {
	installed uint32 // bit i: checks[i] is not nil
	checks    [steps]Check
	changes   uint32            // number of SetRouting calls so far
	plain     *hashslot.SlotSet // slots whose single-key commands skip the Cluster check
}

// Set installs a check at its place in the order, or removes it if check is nil. The
// caller has locked all partitions, or no client is served yet.
func (s *Services) Set(step Step, check Check) {
	if rows[step].check != nil {
		panic("BUG: a service replaces a built-in admission check")
	}
	s.checks[step] = check
	s.installed &^= 1 << step
	if check != nil {
		s.installed |= 1 << step
	}
}

// Worker is what the checks need from the worker that runs the request.
type Worker interface {
	// Authorize applies the ACL rules to r in database db, and records a denial in ACL LOG.
	Authorize(r *Request, db int, in acl.Context) (denial acl.Denial, ok bool)
	// MakeRoom evicts keys if necessary and reports whether there is enough memory. If not, it may return a wait for
	// whatever delays freeing memory: a slow command that blocks eviction, or the disk tier. It selects the database
	// that the answer is about.
	MakeRoom(r *Request) (enough bool, wait *command.Wait)
	// TierFails reports whether writes to the disk tier are failing.
	TierFails() bool
	// NoRoom reports whether the container's limit allows no more data.
	NoRoom() bool
	// Strained reports whether the server has compressed values, and its data has used up the margin.
	Strained() bool
	// DiskError returns the reply to a write while the server is in state.DiskError.
	DiskError() error
	// ScriptAccess returns what the script of a command line declares: ReadOnly, Write with or without DenyOOM, or 0.
	ScriptAccess(spec *command.Spec, argv [][]byte) command.Flag
}

// Checker runs the admission checks for one worker.
type Checker struct {
	Routing

	worker   Worker
	ctx      *command.Ctx
	services *Services
	state    *state.State
	config   *config.Store
	began    clock.Mono   // start of the worker's turn
	next     state.Events // fire when the server's state changes after began

	request     Request
	script      command.Spec    // stands for the script in AdmitScript
	checked     *keyspace.Share // where the Memory check has last made room
	outOfMemory bool
	roomWait    *command.Wait // the wait that MakeRoom returned for the running command
	onlyReads   bool          // this tick has checked the memory, and admitted nothing but reads since
	onlyPlain   bool          // the same for plain commands
	// firing caches the checks that apply under conditions, which rarely change between commands.
	conditions trigger
	firing     []Step
}

// NewChecker returns the Checker of a worker. The worker loads each request into ctx before it calls Admit.
func NewChecker(w Worker, ctx *command.Ctx, services *Services, st *state.State, cfg *config.Store) Checker {
	return Checker{Routing: Routing{Slot: NoSlot}, worker: w, ctx: ctx, services: services, state: st, config: cfg}
}

// BeginTurn is called each time that the worker has taken its lock. Requests that have to wait for the server's state
// wait for the events in next, which the worker has obtained before any check has tested that state.
func (c *Checker) BeginTurn(now clock.Mono, next state.Events) { c.began, c.next = now, next }

// BeginTick makes the next command check the memory, even if it is a read. Other loops and the buffers of clients may
// have taken memory since the last tick.
func (c *Checker) BeginTick() { c.onlyReads, c.onlyPlain = false, false }

// addsNoData reports whether a command is a read that maxmemory never refuses. Of several such commands in a row, only
// the first has to make room.
func addsNoData(spec *command.Spec) bool {
	return spec.Is(command.ReadOnly) && !spec.Any(command.DenyOOM|command.MayReplicate)
}

// isPlain reports whether a command can only change keys of the selected database, and brings too little data for
// room to be made beforehand.
func isPlain(s *session.Session, spec *command.Spec, argv [][]byte) bool {
	const others, small = command.CatKeyspace | command.CatScripting | command.CatAdmin, 4 << 10
	size := 0
	for _, arg := range argv {
		size += len(arg)
	}
	return spec.Any(command.Write|command.ReadOnly) && spec.Categories&others == 0 && size <= small &&
		!s.Is(session.InMulti)
}

// skipsMemory reports whether the result of the last Memory check holds for a command too.
func (c *Checker) skipsMemory(s *session.Session, spec *command.Spec, argv [][]byte) bool {
	c.onlyReads = c.onlyReads && addsNoData(spec)
	if c.onlyReads {
		return true
	}
	wasPlain := c.onlyPlain
	c.onlyPlain = isPlain(s, spec, argv)
	return wasPlain && c.onlyPlain && c.ctx.Tx.Usage.HasRoom(s.DB)
}

// Admit decides about a request of a client. lineErr is the result of command.Resolve,
// and spec may be nil only together with such an error. Admit returns nil, a *command.Wait,
// command.ErrHTTP or the reply error.
func (c *Checker) Admit(s *session.Session, spec *command.Spec, argv [][]byte, lineErr error) error {
	if !s.LoggedIn() && lineErr != command.ErrHTTP && (spec == nil || !spec.Is(command.NoAuth)) {
		return command.ErrNoAuth // do not reveal which commands exist before authentication
	}
	if lineErr != nil {
		return lineErr
	}
	for _, step := range c.stepsFor(s, spec) {
		if step == Cluster && c.servesPlainly(s) {
			continue
		}
		if step == Memory && c.skipsMemory(s, spec, argv) {
			continue
		}
		changes := c.services.changes
		if err := c.run(step, s, spec, argv, false); err != nil {
			return err
		}
		if step == Memory && (changes != c.services.changes || c.outdated()) {
			// During eviction, another worker may have stopped the world and changed which checks apply. Start over.
			return c.Admit(s, spec, argv, nil)
		}
	}
	return nil
}

// errKilled appears in the audit file. The client does not get it.
const errKilled = command.ReplyError("ERR The connection was closed before the command could run")

// AdmitAfterWait checks an admitted command again once it has all partitions. Other loops ran while it waited for them,
// and may have changed the server's state, revoked the user's rights or killed the client.
func (c *Checker) AdmitAfterWait(s *session.Session, spec *command.Spec, argv [][]byte) error {
	if s.Is(session.Internal) {
		return nil
	}
	if s.Is(session.Closing) {
		return errKilled
	}
	for _, step := range c.stepsFor(s, spec) {
		if !rows[step].afterWait {
			continue
		}
		if err := c.run(step, s, spec, argv, false); err != nil {
			return err
		}
	}
	return c.admitQueuedScripts(Request{Session: s, Spec: spec, checker: c})
}

// admitQueuedScripts refuses a whole EXEC if one of its scripts declares writes while a service refuses writes.
func (c *Checker) admitQueuedScripts(r Request) error {
	if c.services.installed == 0 || r.Queue() == nil || !r.scriptDeclares(command.Write) {
		return nil
	}
	return c.AdmitScript(r.Session, command.Write|command.Stale)
}

// AdmitScript runs the replication checks for a script that is about to start. The script counts as a command with the
// flags that it declares: Write, Stale, both or none.
func (c *Checker) AdmitScript(s *session.Session, declared command.Flag) error {
	if c.services.installed == 0 || s.Is(session.Internal) {
		return nil
	}
	c.script.Flags = declared
	for _, step := range [...]Step{Redirect, MinReplicas, ReadOnly, Stale} {
		if c.services.checks[step] == nil {
			continue
		}
		if err := c.run(step, s, &c.script, nil, false); err != nil && command.WaitOf(err) == nil {
			return err
		}
	}
	return nil
}

// AdmitInScript checks a command that a script calls. A script has its own rules about
// memory and writes. Their verdict, scriptErr, takes the place of the Memory check.
// A script that already wrote may go on writing, or it would be left half done.
func (c *Checker) AdmitInScript(
	s *session.Session, spec *command.Spec, argv [][]byte, wrote bool, scriptErr error,
) error {
	for _, step := range c.stepsFor(s, spec) {
		if step >= Memory && scriptErr != nil {
			break
		}
		applies := rows[step].inScript && !s.Is(session.Internal)
		wouldInterruptWrites := wrote && (step == Disk || step == MinReplicas)
		if !applies || wouldInterruptWrites {
			continue
		}
		if err := c.run(step, s, spec, argv, true); err != nil {
			return err
		}
	}
	return scriptErr
}

// OutOfMemory reports whether the selected database was found over its limit when the running command was admitted.
func (c *Checker) OutOfMemory() bool { return c.outOfMemory && c.Checked() }

// Checked reports whether the admission of the running command has looked at the limit of the selected database.
func (c *Checker) Checked() bool {
	return c.state.Any(state.MemoryLimit) && c.ctx.Tx.Share() == c.checked
}

// stepsFor returns the checks that apply to a command right now, in order.
func (c *Checker) stepsFor(s *session.Session, spec *command.Spec) []Step {
	now := trigger{
		c.state.Load() & anyTrigger.server, s.Flags() & anyTrigger.session, spec.Flags & anyTrigger.command,
		c.services.installed,
	}
	if uint64(now.server)|uint64(now.session)|uint64(now.command)|uint64(now.services) == 0 {
		return nil
	}
	if now != c.conditions {
		c.selectSteps(now)
	}
	return c.firing
}

// outdated reports whether the server's conditions have changed since stepsFor.
func (c *Checker) outdated() bool {
	return c.conditions.services != c.services.installed || c.conditions.server != c.state.Load()&anyTrigger.server
}

func (c *Checker) selectSteps(now trigger) {
	c.conditions, c.firing = now, c.firing[:0]
	for step := range steps {
		if now.fires(step) {
			c.firing = append(c.firing, step)
		}
	}
}

func (c *Checker) run(step Step, s *session.Session, spec *command.Spec, argv [][]byte, inScript bool) error {
	r := &c.request // a local would escape to the heap, and copying one here would stall the processor
	r.Session, r.Spec, r.Argv, r.InScript = s, spec, argv, inScript
	r.Ctx, r.Routing, r.checker = c.ctx, &c.Routing, c
	if check := rows[step].check; check != nil {
		return check(c, r)
	}
	return c.services.checks[step](r)
}

// NoSlot is the hash slot of a request without keys.
const NoSlot = -1

// Routing is what the Cluster admission check records about a worker's running request.
type Routing struct {
	Slot int // the request's hash slot, or NoSlot
	// Recheck makes the worker call AdmitAfterWait after locking, even if the request locks only some partitions.
	Recheck bool
	// SingleSlotScript says that the running script has promised to use only one slot.
	SingleSlotScript bool
	Keys             command.KeyFinder // finds the keys of commands in a transaction or script
}

// SetRouting installs check as the Cluster step, like Set. As a fast path, Admit skips the check for a client's command
// whose only key is in one of the slots in plain. Call SetRouting again whenever the check's results may have changed.
func (s *Services) SetRouting(check Check, plain *hashslot.SlotSet) {
	s.Set(Cluster, check)
	s.plain = plain
	s.changes++
}

// servesPlainly reports whether the running request can skip the Cluster check: its only key is in a fast-path slot
// (see SetRouting), and the server holds its lease.
func (c *Checker) servesPlainly(s *session.Session) bool {
	plain := c.services.plain
	if plain == nil || len(c.ctx.Keys) != 1 || s.Is(session.SlotImport|session.Relayed) {
		return false
	}
	if s.Is(session.InMulti) && c.ctx.Spec.Name == "exec" {
		return false // the keys of the queued commands need routing too
	}
	c.Slot = c.ctx.Keys[0].Slot()
	return plain.Has(c.Slot) && c.leased(s)
}

// leased reports whether the server was allowed to acknowledge a write of s when the turn began.
func (c *Checker) leased(s *session.Session) bool {
	return s.Conn == nil || s.Conn.Lease().Holds(c.began)
}
