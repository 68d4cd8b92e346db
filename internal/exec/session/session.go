// Package session is what the server knows about a connection: its user, flags,
// unread input, transaction and subscriptions, the memory that it takes, and its
// line in CLIENT LIST. A session runs no commands.
//
// A session belongs to the worker of its connection's loop, which holds its worker lock
// while it changes the session. Anyone who has locked all partitions may therefore
// read or change any session.
package session

import (
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
)

// Flags is a set of states of a session.
type Flags uint64

// The states of a session.
const (
	Closing        Flags = 1 << iota // the session runs no more requests
	Held                             // a request is waiting, so later requests do not run
	InMulti                          // between MULTI and EXEC
	Authenticated                    // the client logged in, or needed no password on connecting
	Restricted                       // the user has ACL restrictions
	ReplyOff                         // CLIENT REPLY OFF
	ReplySkip                        // CLIENT REPLY SKIP: drop the next reply
	ReplySkipping                    // drop the current reply
	NoEvict                          // CLIENT NO-EVICT
	NoTouch                          // CLIENT NO-TOUCH
	ImportSource                     // CLIENT IMPORT-SOURCE
	Redirects                        // CLIENT CAPA redirect
	Subscribed                       // subscribed to a channel, a pattern or a shard channel
	Monitoring                       // MONITOR
	DebugSandboxed                   // SCRIPT DEBUG YES
	DebugSync                        // SCRIPT DEBUG SYNC
	Replica                          // the client is a replica that receives our stream
	Primary                          // the session applies the primary's stream; implies Internal
	ReadOnly                         // READONLY: a replica serves reads instead of redirecting
	Internal                         // the session replays commands and has no connection
	Rejected                         // turned away, so not counted as a client
	AuditedNoAuth                    // the audit file already has a NOAUTH for this client
	Asking                           // ASKING: the next command may use a slot being imported
	SlotImport                       // the source of a slot migration; has ReplyOff, and Link is an Import
	Node                             // the client is a cluster node that wants only our local results
	Shard                            // the client is another shard's quorum group, with all permissions
	Relayed                          // a follower of a quorum group relays the connection
	Unlimited                        // LIFTLIMITS or SlotImport: request size limits do not apply
	Retrying                         // the next request in the input had to wait, and will restart
	Yielded                          // the session has used up its time in this tick
	Detached                         // a slow request is running off the loop; see Attach
	Aborted                          // Abort was called while the session was detached
	WasSlow                          // the last timed command was slow enough to be detached
	Forwarded                        // a follower of a quorum group sends single commands of one of its clients
	Priority                         // the client has connected from priority-subnets
	Newcomer                         // the client does not count as a connection of its user yet; see account.go
	Limited                          // the user has a limit on a rate or on the size of arguments

	// Stopped are the states in which no further request runs in this tick.
	Stopped = Closing | Held | Yielded

	// Muted are the states in which the client does not want the current reply.
	Muted = ReplyOff | ReplySkipping
)

// Session is the state of one connection.
type Session struct {
	Conn   *netio.Conn // nil if the session is Internal
	Worker int         // index of the session's loop, or NoWorker
	DB     int
	Proto3 bool          // the client speaks RESP3
	flags  atomic.Uint64 // Flags; a preemptible handler reads them without the worker lock
	Input  Input

	Active clock.UnixMilli // time of the last activity
	Last   *command.Spec   // the last command; nil if its name was unknown
	Calls  uint64
	Wrote  uint64 // feed offset after the session's last write

	Push    Push
	Multi   Transaction
	Wait    *waits.Request // nil unless a request waits, is trying again, or has its reply on the way
	Link    Link           // nil unless the client has sent REPLCONF, PSYNC or SYNC
	Usage   Usage
	Backlog Backlog
	Account Account

	ID      uint64
	Created clock.UnixMilli
	Name    string
	Library Library

	user      *acl.User
	localAddr string
	slot      int // index in LoopSessions.All
	registry  *Registry
}

// Link is the replication state of a connection from a replica. Package repl/link
// implements it.
type Link interface {
	// Drained is called when the socket has taken a backlog of output.
	Drained()
	// Closed is called when the connection is gone.
	Closed()
	// Unsent is how many bytes of the stream wait in memory, besides the connection's queue.
	Unsent() int
	// Buffers is how many bytes the link holds for this connection alone, if they can be to blame for a shortage.
	Buffers() int
}

// Import is the Link of a connection from the source of a slot migration.
type Import interface {
	Link
	// Failed is called with an error reply, which the source does not get.
	Failed(reply []byte)
}

// Debugger is a script that the session steps through. Package script implements it.
type Debugger interface {
	// Take copies a request to the debugger, and returns the command that acts on it.
	Take(request [][]byte) (spec *command.Spec, argv [][]byte)
	// Unfinished reports whether the command that Take returned has yet to reply, and must run again.
	Unfinished() bool
	// Close ends the script of s wherever it stands.
	Close(s *Session)
}

// Of returns the session of a connection.
func Of(c *netio.Conn) *Session { return c.User.(*Session) }

// Flags returns all flags that are set.
func (s *Session) Flags() Flags { return Flags(s.flags.Load()) }

// Is reports whether at least one of the flags is set.
func (s *Session) Is(flags Flags) bool { return s.Flags()&flags != 0 }

// Set sets or clears flags.
func (s *Session) Set(flags Flags, on bool) {
	switch present := s.Flags() & flags; {
	case on && present != flags:
		s.flags.Or(uint64(flags))
	case !on && present != 0:
		s.flags.And(^uint64(flags))
	}
}

// Proto is the version of the protocol, 2 or 3.
func (s *Session) Proto() int {
	if s.Proto3 {
		return 3
	}
	return 2
}

// Blocked reports whether s has a wait that CLIENT UNBLOCK would end. The caller has locked all partitions.
func (s *Session) Blocked() bool {
	return s.Wait != nil && s.Wait.Waiting() && s.Wait.Reason.Unblockable
}

// Class is the class of s in client-output-buffer-limit.
func (s *Session) Class() config.ClientClass {
	switch {
	case s.Is(Replica):
		return config.ReplicaClient
	case s.Is(Subscribed):
		return config.PubSubClient
	}
	return config.NormalClient
}

// LocalAddr is the address of the server's end, as CLIENT LIST shows it.
func (s *Session) LocalAddr() string { return s.localAddr }

// Local reports whether the client runs on this machine.
func (s *Session) Local() bool {
	if s.Conn.Socket().Unix() {
		return true
	}
	a := s.Conn.Socket().Remote()
	return !a.IsValid() || a.Addr().Unmap().IsLoopback()
}

// User is the session's user. Another loop may ask only under the session's worker lock,
// or while the session is blocked.
func (s *Session) User() *acl.User { return s.user }

// SetUser makes u the session's user. It does not change whether s has authenticated.
func (s *Session) SetUser(u *acl.User) {
	if s.user != u {
		s.user = u
		s.Leave()
	}
	s.Set(Restricted, !u.Unrestricted())
}

// LogIn makes u the session's user. The caller has checked the credentials.
func (s *Session) LogIn(u *acl.User) {
	s.SetUser(u)
	s.Set(Authenticated, true)
}

// LogOut makes s the default user, authenticated only if that needs no password.
func (s *Session) LogOut() {
	u := s.registry.Users.Default()
	s.SetUser(u)
	s.Set(Authenticated, u.Open())
	if !u.Open() || s.Account.Lane == nil {
		s.Leave()
	}
}

// LoggedIn reports whether s may run commands: it gave a password, or none is needed.
func (s *Session) LoggedIn() bool {
	return s.Is(Authenticated) || s.registry.Users.Default().Open()
}
