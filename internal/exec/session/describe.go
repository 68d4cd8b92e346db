package session

import (
	"net/netip"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/config"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
)

// View is the context that a worker needs to describe sessions, as in CLIENT LIST. To describe a session of another
// worker, it must hold that worker's lock.
type View struct {
	Worker  int
	Now     clock.UnixMilli
	Running *Session // the session whose command is running, or nil
	Argv    [][]byte // the arguments of the running command
}

// Usage returns the memory and traffic figures of s. For a session of another worker, they are up to a second old.
func (v View) Usage(s *Session) Usage {
	if s.Worker == v.Worker && s.Conn != nil {
		s.Measure()
	}
	u := s.Usage
	u.NetIn += uint64(s.Input.Parsed + s.Input.Parser.Scanned() + u.Unread)
	u.Unsent = s.unsent()
	return u
}

// Description is a copy of what CLIENT LIST shows of a session.
type Description struct {
	id, calls                         uint64
	remote                            netip.AddrPort
	addr, localAddr                   string // addr is set only if remote is not valid
	name, user, libName, libVer       string
	flags, capa, command              string
	usage                             Usage
	fd, age, idle, redirect, argBytes int64
	db, proto                         int
	subscriptions                     [3]int // counts of channels, patterns and shard channels
	queued, queuedBytes, watched      int
}

// Describe returns the description of s. Formatting it takes much longer, and needs no worker lock.
func (v View) Describe(s *Session) Description {
	d := Description{
		id: s.ID, calls: s.Calls, localAddr: s.localAddr, fd: s.fd(), usage: v.Usage(s),
		name: s.Name, user: userName(s), libName: s.Library.Name, libVer: s.Library.Version,
		flags: string(s.AppendFlags(make([]byte, 0, len(sessionFlags)))), capa: s.Capa(), command: lastCommand(s),
		age: max(v.Now.MillisSince(s.Created), 0) / 1000, idle: max(v.Now.MillisSince(s.Active), 0) / 1000,
		redirect: s.Push.RedirectsTo(), argBytes: v.argBytes(s), db: s.DB, proto: s.Proto(), watched: s.Multi.Watched(),
	}
	if s.Conn != nil {
		d.remote = s.Conn.Socket().Remote()
	}
	if !d.remote.IsValid() {
		d.addr = s.Addr()
	}
	for i, kind := range [...]pubsub.Kind{pubsub.Channel, pubsub.Pattern, pubsub.Shard} {
		d.subscriptions[i] = s.Push.Subscriptions(kind)
	}
	if !s.Multi.WatchChanged() { // once a watched key has changed, EXEC will run nothing
		d.queued, d.queuedBytes = s.Multi.Queued()
	}
	return d
}

// ID is the ID of the session.
func (d *Description) ID() uint64 { return d.id }

// AppendInfo appends the line of s in CLIENT LIST, without a line end.
func (v View) AppendInfo(dst []byte, s *Session) []byte {
	d := v.Describe(s)
	return d.Append(dst)
}

// Append appends the line of CLIENT LIST, without a line end. The fields are Valkey's; those about
// buffers that Sigrun does not have are zero.
func (d *Description) Append(dst []byte) []byte { return d.append(dst, false) }

func (d *Description) append(dst []byte, hide bool) []byte {
	l, use := line{dst}, d.usage
	l.int("id=", int64(d.id))
	l.text(" addr=", d.addr)
	if d.remote.IsValid() {
		l.b = d.remote.AppendTo(l.b)
	}
	l.text(" laddr=", d.localAddr)
	l.int(" fd=", d.fd)
	l.private(" name=", d.name, hide)
	l.int(" age=", d.age)
	l.int(" idle=", d.idle)
	l.text(" flags=", d.flags)
	l.text(" capa=", d.capa)
	l.int(" db=", int64(d.db))
	l.int(" sub=", int64(d.subscriptions[0]))
	l.int(" psub=", int64(d.subscriptions[1]))
	l.int(" ssub=", int64(d.subscriptions[2]))
	l.int(" multi=", int64(d.queued))
	l.int(" watch=", int64(d.watched))
	l.int(" qbuf=", int64(use.Unread))
	l.int(" qbuf-free=", 0)
	l.int(" argv-mem=", d.argBytes)
	l.int(" multi-mem=", int64(d.queuedBytes))
	l.text(" rbs=", "0 rbp=0 obl=0") // Sigrun has no fixed per-client reply buffer
	l.int(" oll=", blocks(use.Unsent))
	l.int(" omem=", int64(use.Unsent))
	l.int(" tot-mem=", int64(use.Memory))
	l.text(" events=", events(use))
	l.text(" cmd=", d.command)
	l.private(" user=", d.user, hide)
	l.int(" redir=", d.redirect)
	l.int(" resp=", int64(d.proto))
	l.text(" lib-name=", d.libName)
	l.text(" lib-ver=", d.libVer)
	l.int(" tot-net-in=", int64(use.NetIn))
	l.int(" tot-net-out=", int64(use.NetOut))
	l.int(" tot-cmds=", int64(d.calls))
	return l.b
}

// Brief is a short description of s for the server's log.
func (s *Session) Brief() string {
	hide := s.registry.Config.Bool(config.HideUserDataFromLog)
	l := line{}
	l.int("id=", int64(s.ID))
	l.text(" addr=", s.Addr())
	l.text(" laddr=", s.localAddr)
	l.int(" fd=", s.fd())
	l.private(" name=", s.Name, hide)
	l.private(" user=", userName(s), hide)
	l.text(" lib-name=", s.Library.Name)
	l.text(" lib-ver=", s.Library.Version)
	return string(l.b)
}

// ForLog returns the CLIENT LIST line of s for the server's log. It obeys hide-user-data-from-log.
func (v View) ForLog(s *Session) string {
	d := v.Describe(s)
	return string(d.append(nil, s.registry.Config.Bool(config.HideUserDataFromLog)))
}

// line is a line of fields that is being put together.
type line struct{ b []byte }

func (l *line) text(field, value string) { l.b = append(append(l.b, field...), value...) }

func (l *line) int(field string, value int64) {
	l.b = num.AppendInt(append(l.b, field...), value)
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

// blocks returns how many 16 KiB blocks of a connection's output queue are needed for unsent bytes.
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

// sessionFlags lists the letters of the flags field in CLIENT LIST, in output order, each with its condition.
var sessionFlags = [...]struct {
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
	{'U', func(s *Session) bool { return s.Conn != nil && s.Conn.Socket().Unix() }},
	{'r', is(ReadOnly)},
	{'e', is(NoEvict)},
	{'T', is(NoTouch)},
	{'I', is(ImportSource)},
	{'i', is(SlotImport)},
}

func is(flags Flags) func(s *Session) bool {
	return func(s *Session) bool { return s.Is(flags) }
}

// noFlag is what CLIENT LIST shows for a session without flags.
const noFlag = 'N'

// AppendFlags appends the letters of the field flags of CLIENT LIST.
func (s *Session) AppendFlags(dst []byte) []byte {
	before := len(dst)
	for _, f := range &sessionFlags {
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
