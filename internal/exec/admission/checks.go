package admission

import (
	"slices"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
)

// checkStopping delays commands during a shutdown, because their changes would not
// be saved.
func checkStopping(_ *Checker, r *Request) error {
	if r.Spec.Name == "shutdown" {
		return nil
	}
	return r.Pause()
}

// checkProtected enforces enable-debug-command and enable-module-command.
func checkProtected(c *Checker, r *Request) error {
	setting, name := config.EnableDebugCommand, "debug"
	if strings.HasPrefix(r.Spec.Name, "module") {
		setting, name = config.EnableModuleCommand, "module"
	}
	if c.config.Allows(setting, r.Session.Local()) {
		return nil
	}
	return command.ReplyError("ERR " + strings.ToUpper(name) + " command not allowed. If the enable-" + name +
		"-command option is set to \"local\", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.")
}

// checkReplayOnly refuses every client. The commands of a primary or an AOF skip admission.
func checkReplayOnly(_ *Checker, r *Request) error {
	return command.ReplyError("ERR Command '" + r.Spec.Name +
		"' is accepted only from a primary or an append-only file")
}

func checkNoMulti(c *Checker, r *Request) error {
	if r.Spec.Is(command.NoMulti) || c.config.InGroup() && changesShared(r.Spec) {
		return command.ReplyError("ERR Command '" + r.Spec.Name + "' not allowed inside a transaction")
	}
	return nil
}

// changesShared reports whether a command changes the settings or users that a quorum group shares. The group commits
// such a command separately, before any member runs it.
func changesShared(spec *command.Spec) bool {
	switch spec.Name {
	case "config|set", "acl|setuser", "acl|deluser", "acl|setrole", "acl|delrole", "acl|load":
		return true
	}
	return false
}

// ScriptDenial is why the user of a script may not call a command.
type ScriptDenial string

// Error returns the reply.
func (e ScriptDenial) Error() string { return "ERR ACL failure in script: " + string(e) }

func checkPermission(c *Checker, r *Request) error {
	s := r.Session
	if r.InScript {
		if d, ok := c.worker.Authorize(r, s.DB, acl.InScript); !ok {
			return ScriptDenial(d.Message(s.User(), r.Spec))
		}
		return nil
	}
	db := s.DB
	if s.Is(session.InMulti) && !r.hasConditions() {
		db = s.Multi.DB // EXEC checks again, in the database that is selected by then
	}
	if d, ok := c.worker.Authorize(r, db, s.ACLContext()); !ok {
		return command.ErrNoPermission(d.Message(s.User(), r.Spec))
	}
	return nil
}

// checkMemory evicts keys if necessary. If the server is still over maxmemory, it delays or refuses a command that
// needs memory.
func checkMemory(c *Checker, r *Request) error {
	if c.state.Any(state.Busy | state.Exclusive) {
		return nil // a transaction with all partitions may be halfway done
	}
	enough, wait := c.worker.MakeRoom(r)
	// Admit a request whose cold values have just been read. Another wait would drop them, and faster writers could
	// starve the request that way.
	if wait != nil && wait.Reason == command.ForDisk && r.hasFetched() {
		enough = true
	}
	c.outOfMemory, c.onlyReads = !enough, addsNoData(r.Spec)
	c.roomWait, c.checked = wait, c.ctx.Tx.Share()
	switch {
	case enough:
	case wait != nil && (r.Any(command.MayReplicate) && !r.Spec.Is(command.PubSub) || c.needsRoom(r)):
		return wait
	case c.needsRoom(r), r.Any(command.MayAddData) && c.worker.NoRoom():
		return command.OOM(c.ctx.Tx)
	}
	return nil
}

func (c *Checker) needsRoom(r *Request) bool {
	return r.Any(command.DenyOOM) || c.NeedsRoom(r.Spec) || r.scriptDeclares(command.DenyOOM) || c.movesIn(r)
}

// movesIn reports whether r is a MOVE that brings data from one share into the one that has been checked.
func (c *Checker) movesIn(r *Request) bool {
	db := r.Session.DB
	if r.Session.Is(session.InMulti) {
		db = r.Session.Multi.DB
	}
	return r.Spec.Name == "move" && c.ctx.Tx.Keyspace().ShareOf(db) != c.checked
}

// NeedsRoom reports whether a command is refused above maxmemory. A hash whose fields expire cannot be compressed, so
// HEXPIRE and the like may add the whole size of their hash. They get the margin, and no more.
func (c *Checker) NeedsRoom(spec *command.Spec) bool {
	expiresFields := spec.Is(command.MayAddData) && spec.Categories&command.CatHash != 0
	return spec.Is(command.DenyOOM) || expiresFields && c.worker.Strained()
}

// AdmitRecall is an extra check for an admitted request that turns out to need cold values. A write such as LPOP may
// run above maxmemory, but it brings its whole value into memory. So it waits for the disk tier like any other write.
//
// The request is refused only if disk writes are failing. If the tier is merely full, recalling the value frees disk
// space for another one.
func (c *Checker) AdmitRecall(s *session.Session, spec *command.Spec, argv [][]byte) error {
	r := Request{Session: s, Spec: spec, Argv: argv}
	switch {
	case !c.OutOfMemory() || s.Is(session.Internal) || !r.Any(command.Write):
	case c.roomWait != nil && c.roomWait.Reason == command.ForDisk:
		return c.roomWait
	case c.worker.TierFails():
		return command.OOM(c.ctx.Tx)
	}
	return nil
}

// checkDisk refuses writes that could not become durable. It refuses PING too, so that
// health checks notice.
func checkDisk(c *Checker, r *Request) error {
	writes := r.Any(command.Write) || r.Queue() != nil && r.Any(command.MayReplicate)
	isHealthCheck := r.Spec.Name == "ping" && !r.InScript
	if writes || isHealthCheck {
		return c.worker.DiskError()
	}
	return nil
}

// checkSubscribed restricts RESP2 subscribers, which cannot tell replies from messages.
func checkSubscribed(_ *Checker, r *Request) error {
	if r.Session.Proto3 || r.Spec.Is(command.AllowSubscribed) {
		return nil
	}
	return command.ReplyError("ERR Can't execute '" + r.Spec.Name +
		"': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
}

func checkLoading(c *Checker, r *Request) error {
	if r.Spec.Is(command.Loading) && !r.hasConditions() {
		return nil
	}
	// A first load lasts as long as the transfer. If the primary dies meanwhile, a failover must
	// still be able to reach this replica.
	if r.Spec.Is(command.Admin) && !c.state.Any(state.Loading) {
		return nil
	}
	return command.ErrLoading
}

func checkBusy(c *Checker, r *Request) error {
	if r.Spec.Is(command.AllowBusy) {
		return nil
	}
	err := c.state.BusyError()
	if err != nil && c.config.Int(config.BusyReplyThreshold) == 0 {
		return r.Pause() // even PING waits, as in Valkey, so that Sentinel notices
	}
	return err
}

// helloChannel is the channel on which Sentinels announce themselves. They publish to it over the same connection as
// their PINGs.
const helloChannel = "__sentinel__:hello"

// checkExclusive delays any command that could see the half-done work of a slow command that holds all partitions. In
// state.Busy it leaves the decision to checkBusy.
func checkExclusive(c *Checker, r *Request) error {
	usesChannel := r.Spec.Name == "publish" || r.Spec.Name == "subscribe" && len(r.Argv) == 2
	isHello := usesChannel && string(r.Argv[1]) == helloChannel
	if r.Spec.Is(command.NoData) || isHello || c.state.Any(state.Busy) {
		return nil
	}
	return command.WaitForStall(c.ctx.Tx.Keyspace().Manager.GlobalStall())
}

func checkMonitor(_ *Checker, r *Request) error {
	if r.Spec.Any(command.ReadOnly | command.Write | command.MayReplicate) {
		return command.ReplyError("ERR Replica can't interact with the keyspace")
	}
	return nil
}

// checkReplicaLink refuses all commands that have a reply, because the connection carries the
// stream. Any refusal closes such a connection.
func checkReplicaLink(_ *Checker, r *Request) error {
	switch r.Spec.Name {
	case "replconf", "psync", "sync":
		return nil
	}
	return command.ReplyError("ERR Replica can't interact with the keyspace")
}

// checkDebugging delays the commands of other clients, who must not see half of a script's
// changes. An operator can still log in and end a forgotten session.
func checkDebugging(_ *Checker, r *Request) error {
	s := r.Session
	if s.Is(session.DebugSync) && s.Input.Debugger != nil || s.Is(session.Replica) {
		return nil
	}
	switch r.Spec.Name {
	case "auth", "hello", "client|list", "client|kill", "shutdown":
		return nil
	}
	return r.Pause()
}

// ExemptFromPause reports whether a message to a channel is delivered although writes wait. That holds for the hellos
// of Sentinels: their pings would be stuck behind one, and they would replace a primary that is only paused. Such a
// message must stay out of the feed. Replicas do not miss it, because Sentinels send their hellos to every server.
func ExemptFromPause(s *state.State, channel []byte) bool {
	return s.Any(state.Paused|writesHeld) && string(channel) == helloChannel
}

// checkPause delays commands during CLIENT PAUSE, and writes while replication holds them.
// As in Valkey, a pause of all commands includes CLIENT UNPAUSE.
func checkPause(c *Checker, r *Request) error {
	if r.Session.Is(session.Replica) {
		return nil // a paused primary often waits for a replica's acknowledgement
	}
	until, all := c.state.PausedUntil()
	paused := c.ctx.Tx.Now() < until
	if paused && all {
		return c.untilUnpaused()
	}
	writesWait := paused || c.state.Any(writesHeld)
	if !writesWait || r.Spec.Name == "publish" && ExemptFromPause(c.state, r.Argv[1]) {
		return nil
	}
	switch {
	case !requestMayWrite(c, r):
		return nil
	case paused:
		return c.untilUnpaused()
	case c.state.Any(state.Congested | state.Throttled):
		return &command.Wait{Reason: command.ForMemory, Until: c.next.Change}
	}
	return r.Pause()
}

// checkOutput keeps a client that does not take its replies from asking for more while memory is short.
func checkOutput(c *Checker, r *Request) error {
	if s := r.Session; !s.Backlog.Present || s.Is(session.Replica) {
		return nil
	}
	return &command.Wait{Reason: command.ForOutput, Until: c.next.Change}
}

// untilUnpaused returns a wait that only the end of CLIENT PAUSE wakes. The client that paused the server may demote it
// first, and then disconnect the writers so that they look for the new primary. Retrying earlier would give them an
// error.
func (c *Checker) untilUnpaused() *command.Wait {
	return &command.Wait{Reason: command.ForPause, Until: c.next.Unpaused}
}

func requestMayWrite(c *Checker, r *Request) bool {
	if q := r.Queue(); q != nil {
		return slices.ContainsFunc(q.Commands, func(q session.Queued) bool { return mayWrite(c, q.Spec, q.Argv) })
	}
	return mayWrite(c, r.Spec, r.Argv)
}

// mayWrite reports whether a command line may change data, as far as it declares.
func mayWrite(c *Checker, spec *command.Spec, argv [][]byte) bool {
	if spec.Name == "script|load" || spec.Name == "script|flush" {
		return c.config.InGroup() // a quorum group replicates its loaded scripts
	}
	if !spec.RunsScript() || spec.Is(command.ReadOnly) {
		return spec.Any(command.Write | command.MayReplicate)
	}
	return c.worker.ScriptAccess(spec, argv) != command.ReadOnly
}
