package sentinel

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sentinel/daemon"
	"sigrun/internal/sentinel/notifier"
	"sigrun/internal/sys/logs"
	"sigrun/test/sim"
)

// watcher is the machine of one Sentinel. It implements daemon.System.
type watcher struct {
	*sim.Host
	f      *fleet
	driver *daemon.Driver
	node   *sentinel.Node // the driver's; checks read it without a step, which would disturb a paused Sentinel
	skew   time.Duration  // offset of this Sentinel's wall clock

	file                 conf.File // on disk
	slowUntil, fullUntil time.Duration
	unsavable            int64 // votes up to this epoch failed to reach the disk when the last resort was due
}

func (s *watcher) start() {
	s.Start(func(c *sim.Conn) {
		from := &session{}
		from.run = func(command []string) { s.serve(from, command) }
		from.pipe = s.f.newPipe(c, from.receive, func() {})
	})
	s.unsavable = 0

	s.driver = daemon.NewDriver(s, s.file, sentinel.Options{Port: sentinelPort, Random: s.f.w.Rand})
	s.step(func(n *sentinel.Node) {
		s.node = n
		periods := n.Periods() // shorter waits make seeds cheaper
		periods.Info = 3000
		periods.Tilt = millisOf(tiltPeriod)
		if s.f.defect.votesUnsavedAtOnce {
			periods.LastResort = 0
		}
	})
	s.driver.Start(nil)
}

func (s *watcher) group() *sentinel.Group { return s.node.Groups()[0] }

func (s *watcher) primary() *server {
	at, _ := s.group().Primary()
	return s.f.server(at.Host)
}

func (s *watcher) step(event func(n *sentinel.Node)) {
	s.driver.Step(event)
	s.check()
}

// check follows every step.
func (s *watcher) check() { s.f.checkPrimary(s.group().Primary()) }

func (s *watcher) Now() sentinel.Moment {
	now := s.Host.Now()
	return sentinel.Moment{Now: now, Wall: time.Unix(0, int64(now+s.skew))}
}

func (s *watcher) After(d time.Duration, f func()) (stop func()) {
	stopped := false
	s.Host.After(d*103/100+time.Microsecond, func() { // never early, however slow the host's clock is
		if !stopped {
			f()
			s.check()
		}
	})
	return func() { stopped = true }
}

func (s *watcher) Log(_ logs.Level, text string) { s.f.w.Logf("%s %s", s.Name, text) }

func (s *watcher) Publish(event, _ string) { s.f.onEvent(s, event) }

func (s *watcher) LookUp(string, func(string))         { panic("these fleets have no host names") }
func (s *watcher) RunScript([]string, notifier.Limits) { panic("these fleets have no scripts") }
func (s *watcher) Exit(int)                            { panic("nobody has asked for a crash") }

func (s *watcher) Save(f conf.File, done func(error)) {
	w := s.f.w
	limit := 10 * time.Millisecond
	if w.Now() < s.slowUntil {
		limit = 3 * time.Second
	}
	s.Host.After(w.UpTo(limit), func() {
		var err error
		if w.Now() < s.fullUntil {
			err = errors.New("no space left")
			s.noteFailedSave(f)
		} else {
			s.file = f
		}
		done(err)
		s.check()
	})
}

// noteFailedSave excuses the vote in f, if the primary has counted as down for the time that we document.
func (s *watcher) noteFailedSave(f conf.File) {
	s.step(func(*sentinel.Node) {
		if millis(field(s.group().View().Primary(), "s-down-time")) >= time.Second {
			s.unsavable = f.Groups[0].VoteEpoch
		}
	})
}

// field returns the value of a field, or "".
func field(f sentinel.Fields, name string) string {
	if i := slices.Index(f, name); i >= 0 {
		return f[i+1]
	}
	return ""
}

// link implements daemon.Link.
type link struct {
	from   *watcher
	pipe   *pipe // nil while it dials
	closed bool
}

func (s *watcher) Dial(to sentinel.Dial, report daemon.LinkEvents) daemon.Link {
	l := &link{from: s}
	lost := func() {
		report.Lost()
		s.check()
	}
	received := func(m any) {
		report.Received(m.(resp.Reply))
		s.check()
	}
	dial(s.Host, s.f.hosts[to.Addr.Host], func(c *sim.Conn) {
		switch {
		case c == nil:
			lost()
		case l.closed:
			c.Close()
		default:
			l.pipe = s.f.newPipe(c, received, lost)
			report.Connected(s.Name)
			s.check()
		}
	})
	return l
}

func (l *link) Send(command []string) {
	if command[0] == "SENTINEL" {
		s := l.from
		if s.f.defect.operatorAsksForVotes && s.f.askedByOperator == s && command[leaderArg] != sentinel.Nobody {
			command[epochArg] = strconv.FormatInt(s.file.Groups[0].VoteEpoch, 10)
		}
		s.f.checkVote(s, proposal(command))
	}
	l.pipe.send(command)
}

func (l *link) Close() {
	l.closed = true
	if l.pipe != nil {
		l.pipe.conn.Cut()
		l.pipe.close()
	}
}

// The positions in SENTINEL IS-MASTER-DOWN-BY-ADDR host port epoch leader.
const (
	hostArg = 2 + iota
	portArg
	epochArg
	leaderArg
)

func proposal(question []string) sentinel.Vote {
	epoch, _ := wire.ParseEpoch(question[epochArg])
	return sentinel.Vote{Leader: question[leaderArg], Epoch: epoch}
}

// serve runs a command from another Sentinel.
func (s *watcher) serve(from *session, command []string) {
	switch command[0] {
	case "PING":
		from.send(pong)
	case "PUBLISH":
		s.step(func(n *sentinel.Node) { n.Hello(command[2]) })
		from.send(ok)
	case "SENTINEL":
		s.answer(from, command)
	default:
		from.send(ok)
	}
}

// answer holds up the session until the node replies, which may wait for a save.
func (s *watcher) answer(from *session, question []string) {
	reply := func(down bool, v sentinel.Vote) {
		s.f.checkVote(s, v)
		if s.f.defect.withholdsVotes {
			v.Leader = sentinel.Nobody
		}
		opinion := "0"
		if down {
			opinion = "1"
		}
		from.send(triple(opinion, v.Leader, strconv.FormatInt(v.Epoch, 10)))
		s.Host.After(0, from.resume)
	}
	from.held = true
	primary, _ := wire.ParseAddr(question[hostArg], question[portArg])
	s.step(func(n *sentinel.Node) { n.Ask(primary, proposal(question), reply) })
}
