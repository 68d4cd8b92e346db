package exec

import (
	"slices"

	"sigrun/internal/acl"
	"sigrun/internal/base/event"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// lock locks the partitions needed by c, the EXEC of s. If a slow command holds one, it returns an event that fires
// when the caller should retry. It locks nothing if the transaction is sure to be aborted.
func (x *multiExecutor) lock(c *command.Ctx, s *session.Session) event.Event {
	q := s.Multi.Queue
	if q.Aborted || hasMalformedConditions(c) {
		return event.Event{}
	}
	w, flags := x.w, q.Flags
	if q.NeedsAll != nil {
		return w.stopWorld(stats.Stopper{Cause: stats.StopByTransaction, Name: q.NeedsAll.Name}, "")
	}
	w.scope.reset()
	if q.Scripts {
		flags |= command.Write
		w.admission.Recheck = true // only that check looks at what the scripts declare
		isOpen := func(q session.Queued) bool { return q.Spec.RunsScript() && !w.isClosed(c, q.Spec, q.Argv) }
		if slices.ContainsFunc(q.Commands, isOpen) {
			return w.stopForScript()
		}
	}
	var few [8]keyspace.Key
	keys := append(append(x.appendKeys(few[:0], &s.Multi), c.Keys...), w.scope.keys...)
	stall := w.turn.lockFor(flags, keys)
	mayRename := flags&command.LinkedKeys != 0 || w.scope.Links
	if stall.Exists() || !mayRename || !hidesLinks(q) && !w.anyLinks(keys) {
		return stall
	}
	w.tx.Unlock()
	return w.stopWorld(stats.Stopper{Cause: stats.StopByTransaction, Name: "rename"}, "")
}

// hidesLinks reports whether a transaction may meet a value that links to other keys, although none of its keys holds
// one now. The payload of RESTORE is not decoded yet, and after a SELECT the same names refer to other keys.
func hidesLinks(q *session.Queue) bool {
	return slices.ContainsFunc(q.Commands, func(c session.Queued) bool {
		return c.Spec.Restores() || c.Spec.Name == "select"
	})
}

// appendKeys appends the queued and the watched keys.
func (x *multiExecutor) appendKeys(keys []keyspace.Key, t *session.Transaction) []keyspace.Key {
	for _, q := range t.Queue.Commands {
		keys = x.keys.Append(keys, q.Spec, q.Argv)
	}
	x.keys.Trim()
	if t.Watch != nil {
		keys = t.Watch.Keys(keys)
	}
	return keys
}

// visitValueKeys calls visit with the keys whose values are needed by c, the EXEC of s. There is a call for each
// database that the transaction uses, with that database selected.
func (x *multiExecutor) visitValueKeys(c *command.Ctx, s *session.Session, visit func(keys []keyspace.Key)) {
	defer c.Tx.Select(s.DB)
	defer x.keys.Trim()
	keys, computed := append(x.valueKeys[:0], c.Keys...), x.w.computedKeys()
	for _, q := range s.Multi.Queue.Commands {
		if db, selects := selectedBy(q, c.Tx.Keyspace().Databases()); selects {
			visit(keys)
			keys = keys[:0]
			c.Tx.Select(db)
		} else if q.Spec.NeedsValues(q.Argv) {
			keys = x.keys.Append(keys, q.Spec, q.Argv)
		}
		if q.Spec.RunsScript() { // nothing tells whose they are, but few transactions run scripts in two databases
			keys, computed = append(keys, computed...), nil
		}
	}
	visit(keys)
	const maxKept = 1024
	if cap(keys) <= maxKept {
		x.valueKeys = keys
	}
}

// selectedBy returns the database that q selects, if q is a SELECT that can succeed.
func selectedBy(q session.Queued, databases int) (db int, selects bool) {
	if q.Spec.Name != "select" {
		return 0, false
	}
	n, ok := num.ParseInt(q.Argv[1])
	return int(n), ok && 0 <= n && n < int64(databases)
}

// exec is the handler of EXEC. multiExecutor.lock has already locked the partitions.
func (x *multiExecutor) exec(c *command.Ctx, s *session.Session) error {
	if hasMalformedConditions(c) {
		return x.refused(s, c.Spec, command.ErrArity(c.Spec)) // as in Valkey 9.1
	}
	q := s.Multi.Queue
	if q == nil {
		return command.ReplyError("ERR EXEC without MULTI")
	}
	if q.Aborted {
		x.reset(s)
		return command.ErrExecAbort
	}
	runs := true
	if w := s.Multi.Watch; w != nil {
		runs = !w.Changed(c.Tx)
		// The watches end now, while their partitions are locked anyway.
		w.Unwatch()
		s.Multi.Watch = nil
	}
	var err error
	if runs && len(c.Keys) > 0 {
		runs, err = conditionsHold(c)
	}
	if runs && q.Flags&command.DenyOOM != 0 {
		err = command.CheckRoom(c, q.Growth()+x.w.effects.copyOf(q.Bytes()))
	}
	if err != nil {
		return x.refused(s, c.Spec, err) // safe with partitions locked: no watches are left to end
	}
	if q.Flags&command.Admin != 0 {
		// Others must not see half of a change to the server, such as a new role before Sentinel's CLIENT KILL.
		x.w.turn.forbidPreemption()
	}
	db := s.DB
	if !runs {
		c.W.NullArray()
	} else if err := x.runAll(s, q); err != nil {
		s.DB = db
		return x.w.abandonReply(&x.w.frame, c.ReplyStart, x.refused(s, c.Spec, err))
	}
	x.leaveMulti(s)
	return nil
}

// runAll runs the queued commands. If one lacks memory in a transaction that writes, runAll stops and returns the cause
// wherever nothing of the transaction then remains: before its first effect, and in a quorum group.
func (x *multiExecutor) runAll(s *session.Session, queue *session.Queue) (cause error) {
	outer, c, source := x.w.turn.command, &x.frame.ctx, x.w.turn.clock
	c.Batch.Reset()
	x.w.turn.command = c
	x.w.effects.beginTransaction()
	c.W.Array(len(queue.Commands))
	began, acted, writes := source.Mono(), false, queue.Flags&(command.Write|command.MayReplicate) != 0
	x.w.script.exceeded = nil // an earlier request may have left it
	reason := ""
	for i, q := range queue.Commands {
		earlierReplies := x.w.output.size()
		if !x.run(s, q) {
			queue.Done(i)
			continue
		}
		acted = acted || hasActed(c)
		if c.Outcome.Starved && writes && (!acted || x.w.effects.inGroup()) {
			reason, cause = x.w.explainShortage("transaction")
			break
		}
		if c.Outcome.OverShare != "" && !acted {
			cause = c.Outcome.OverShare
			break
		}
		now := source.Mono()
		x.w.stats.Finished(c, s, now.Sub(began))
		x.w.stats.Replied(c, s, x.w.output.size()) // as in Valkey: EXEC's reply so far
		x.w.stats.Trace(c, s, x.w.output.size()-earlierReplies)
		queue.Done(i)
		// No reply leaves before the end, so the client's limit has to be checked on the way.
		x.w.output.checkLimit()
		x.w.turn.giveWay(now)
		// The time during which others had the worker lock does not count for the next command.
		began = max(now, x.w.turn.since)
	}
	if cause != nil && acted {
		x.w.takeBack(s, errDiscarded(cause.Error()), reason)
	}
	x.w.effects.endTransaction(s)
	x.w.turn.command, x.unseen = outer, nil
	x.frame.trim()
	return cause
}

// hasActed reports whether the command that has just run has changed data, its connection or the server.
func hasActed(c *command.Ctx) bool {
	return c.Outcome.Changes > 0 || c.Outcome.Published || c.Spec.Is(command.PubSub) ||
		c.Spec.Is(command.NoScript) && !c.Spec.UsesData()
}

// run runs one queued command. It returns false if the user may no longer run it.
func (x *multiExecutor) run(s *session.Session, q session.Queued) bool {
	c := &x.frame.ctx
	x.frame.begin(s, q.Spec, q.Argv)
	// The rules may have changed since the command was queued.
	if d, ok := x.w.acl.authorize(s, q.Spec, q.Argv, s.DB, acl.InTransaction); !ok {
		text := command.ErrNoPermission(d.Changed()).Error()
		x.w.stats.Errors.Count(text)
		x.w.stats.AuditRefusal(c, s, text)
		c.W.Error(text)
		return false
	}
	x.frame.findKeys()
	c.Tx.Select(s.DB)
	closing, start := s.Is(session.Closing), len(c.W.Buf)
	x.w.runHandler(x.frame, x.handlerFor(c))
	if c.Outcome.Starved {
		x.noteUnseen(c.Keys, budget.ErrMemory)
	} else if c.Outcome.OverShare != "" {
		x.noteUnseen(c.Keys, c.Outcome.OverShare)
	}
	if x.w.stats.Auditing() {
		x.w.stats.Audit(c, s, c.W.Buf[start:])
	}
	if closing { // an earlier command closed the session, so nobody reads this reply
		c.W.Buf = c.W.Buf[:start]
	}
	x.w.effects.commit(c, s)
	x.w.messages.monitor.ran(c, s)
	return true
}

// noteUnseen records the keys of a command that was refused for lack of memory.
func (x *multiExecutor) noteUnseen(keys []keyspace.Key, why error) {
	if x.unseen == nil {
		x.unseen = map[uint64]error{}
	}
	for _, k := range keys {
		x.unseen[k.Hash] = why
	}
}

func (x *multiExecutor) handlerFor(c *command.Ctx) command.Handler {
	if err := x.checkMemory(c); err != nil {
		return func(*command.Ctx) error { return err }
	}
	return c.Spec.Run
}

// checkMemory refuses a write that does not fit after all, and one to a key of an earlier command that did not, as DEL
// after LRANGE or COPY.
func (x *multiExecutor) checkMemory(c *command.Ctx) error {
	if x.unseen != nil && !c.Spec.Is(command.ReadOnly) {
		for _, k := range c.Keys {
			if why := x.unseen[k.Hash]; why != nil {
				return why
			}
		}
	}
	if !c.Spec.Any(command.DenyOOM | command.MayAddData) {
		return nil
	}
	size := argumentBytes(c.Argv)
	// A write to another database is checked there, by its handler.
	if c.Spec.Is(command.DenyOOM) && c.Tx.Keyspace().Split() && x.w.targetOf(c.Spec, c.Argv, c.Tx.DB()) == c.Tx.DB() {
		if err := command.CheckShare(c, size, (*memory.Usage).Tolerates); err != nil {
			return err
		}
	}
	return command.CheckRoom(c, size)
}

// hasMalformedConditions reports whether EXEC has arguments that are not valid conditions. Each condition has a key,
// whereas no keys are extracted from a malformed command line.
func hasMalformedConditions(c *command.Ctx) bool { return len(c.Argv) > 1 && len(c.Keys) == 0 }

// conditionsHold checks EXEC [IFEQ key value | IFNE key value | NX key | XX key]..., from left to right, in the
// database in which the transaction begins. The conditions are well formed, and the partitions of their keys are
// locked. A missing key equals no value. To compare with another type than a string is an error.
func conditionsHold(c *command.Ctx) (bool, error) {
	a := c.Args(1)
	for _, k := range c.Keys {
		word := a.Next()
		a.Next() // the key
		o, matches := c.Tx.LookupWrite(k)
		if command.Is(word, "ifeq") || command.Is(word, "ifne") {
			if matches && !o.IsString() {
				return false, command.ErrWrongType
			}
			operand := a.Next()
			matches = matches && o.EqualsString(operand)
		}
		negated := command.Is(word, "ifne") || command.Is(word, "nx")
		if matches == negated {
			return false, nil
		}
	}
	return true, nil
}
