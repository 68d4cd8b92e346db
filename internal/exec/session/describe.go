package session

import (
	"strconv"

	"sigrun/internal/config"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
)

// View is the point from which a worker looks at sessions. To look at a session of
// another worker, it must have locked all shards.
type View struct {
	Worker  int
	Now     int64    // Unix milliseconds
	Running *Session // whose command the worker runs, or nil
	Argv    [][]byte // that command
}

// Usage returns what s uses. For a session of another worker, the figures are up to a
// second old.
func (v View) Usage(s *Session) Usage {
	if s.Worker == v.Worker && s.Conn != nil {
		s.Measure()
	}
	u := s.Usage
	u.NetIn += uint64(s.Input.Parsed + s.Input.Parser.Scanned() + u.Unread)
	if s.Link != nil {
		u.Unsent += s.Link.Unsent()
	}
	return u
}

// AppendInfo appends the line of s in CLIENT LIST, without a line end. The fields are
// Valkey's; those about buffers that Sigrun does not have are zero.
func (v View) AppendInfo(dst []byte, s *Session) []byte { return v.appendInfo(dst, s, false) }

func (v View) appendInfo(dst []byte, s *Session, hide bool) []byte {
	l := line{dst}
	use := v.Usage(s)
	queued, queuedBytes := s.Multi.Queued()
	if s.Multi.WatchChanged() { // EXEC will run nothing
		queued, queuedBytes = 0, 0
	}
	l.text("id=", strconv.FormatUint(s.ID, 10))
	l.text(" addr=", s.Addr())
	l.text(" laddr=", s.localAddr)
	l.int(" fd=", s.fd())
	l.private(" name=", s.Name, hide)
	l.int(" age=", max(v.Now-s.Created, 0)/1000)
	l.int(" idle=", max(v.Now-s.Active, 0)/1000)
	l.text(" flags=", string(s.AppendFlags(nil)))
	l.text(" capa=", s.Capa())
	l.int(" db=", int64(s.DB))
	l.int(" sub=", int64(s.Push.Subscriptions(pubsub.Channel)))
	l.int(" psub=", int64(s.Push.Subscriptions(pubsub.Pattern)))
	l.int(" ssub=", int64(s.Push.Subscriptions(pubsub.Shard)))
	l.int(" multi=", int64(queued))
	l.int(" watch=", int64(s.Multi.Watched()))
	l.int(" qbuf=", int64(use.Unread))
	l.int(" qbuf-free=", 0)
	l.int(" argv-mem=", v.argBytes(s))
	l.int(" multi-mem=", int64(queuedBytes))
	l.text(" rbs=", "0 rbp=0 obl=0") // replies have no buffer before their queue
	l.int(" oll=", blocks(use.Unsent))
	l.int(" omem=", int64(use.Unsent))
	l.int(" tot-mem=", int64(use.Memory))
	l.text(" events=", events(use))
	l.text(" cmd=", lastCommand(s))
	l.private(" user=", userName(s), hide)
	l.int(" redir=", s.Push.RedirectsTo())
	l.int(" resp=", int64(s.Proto()))
	l.text(" lib-name=", s.LibName)
	l.text(" lib-ver=", s.LibVer)
	l.int(" tot-net-in=", int64(use.NetIn))
	l.int(" tot-net-out=", int64(use.NetOut))
	l.int(" tot-cmds=", int64(s.Calls))
	return l.b
}

// Brief is a short description of s for the server's log.
func (s *Session) Brief() string {
	hide := s.registry.Config.Bool(config.HideUserDataFromLog)
	l := line{}
	l.text("id=", strconv.FormatUint(s.ID, 10))
	l.text(" addr=", s.Addr())
	l.text(" laddr=", s.localAddr)
	l.int(" fd=", s.fd())
	l.private(" name=", s.Name, hide)
	l.private(" user=", userName(s), hide)
	l.text(" lib-name=", s.LibName)
	l.text(" lib-ver=", s.LibVer)
	return string(l.b)
}

// ForLog is AppendInfo for the server's log. It obeys hide-user-data-from-log.
func (v View) ForLog(s *Session) string {
	return string(v.appendInfo(nil, s, s.registry.Config.Bool(config.HideUserDataFromLog)))
}

// line is a line of fields that is being put together.
type line struct{ b []byte }

func (l *line) text(field, value string) { l.b = append(append(l.b, field...), value...) }

func (l *line) int(field string, value int64) {
	l.b = strconv.AppendInt(append(l.b, field...), value, 10)
}

func (l *line) private(field, value string, hide bool) {
	if hide {
		value = "*redacted*"
	}
	l.text(field, value)
}

// argBytes is the size of the command line that s is running.
func (v View) argBytes(s *Session) (n int64) {
	if v.Running == s {
		for _, a := range v.Argv {
			n += int64(len(a))
		}
	}
	return n
}

// blocks is how many blocks of a connection's queue so much output takes.
func blocks(unsent int) int64 {
	const block = 16 << 10
	return int64((unsent + block - 1) / block)
}

func events(use Usage) string {
	if use.Unsent > 0 {
		return "rw"
	}
	return "r"
}

func userName(s *Session) string {
	if s.Is(Primary) {
		return "(superuser)"
	}
	return s.user.Name()
}

func lastCommand(s *Session) string {
	if s.Last == nil {
		return "NULL"
	}
	return s.Last.Name
}

// sessionFlags are the letters of the field flags, in its order, and the state
// that each stands for.
var sessionFlags = []struct {
	letter byte
	is     func(s *Session) bool
}{
	{'O', is(Monitoring)},
	{'S', is(Replica)},
	{'M', is(Primary)},
	{'P', is(Subscribed)},
	{'x', is(InMulti)},
	{'b', is(Held)},
	{'t', func(s *Session) bool { return s.Push.Tracker != nil }},
	{'R', func(s *Session) bool { return s.Push.Tracker != nil && s.Push.Tracker.Broken.Load() }},
	{'B', func(s *Session) bool { return s.Push.Tracker != nil && s.Push.Tracker.Is(tracking.Broadcast) }},
	{'d', func(s *Session) bool { return s.Multi.WatchChanged() }},
	{'c', is(Closing)},
	{'U', func(s *Session) bool { return s.Conn != nil && s.Conn.Unix() }},
	{'r', is(ReadOnly)},
	{'e', is(NoEvict)},
	{'T', is(NoTouch)},
	{'I', is(ImportSource)},
	{'i', is(SlotImport)},
}

func is(flags Flags) func(s *Session) bool {
	return func(s *Session) bool { return s.Is(flags) }
}

// noFlag is the letter of a session that has no other.
const noFlag = 'N'

// AppendFlags appends the letters of the field flags of CLIENT LIST.
func (s *Session) AppendFlags(dst []byte) []byte {
	before := len(dst)
	for _, f := range sessionFlags {
		if f.is(s) {
			dst = append(dst, f.letter)
		}
	}
	if len(dst) == before {
		dst = append(dst, noFlag)
	}
	return dst
}

// CapaRedirect is the letter of the capability to follow redirections.
const CapaRedirect = 'r'

// Capa is the letters of the field capa of CLIENT LIST.
func (s *Session) Capa() string {
	if s.Is(Redirects) {
		return string(CapaRedirect)
	}
	return ""
}
