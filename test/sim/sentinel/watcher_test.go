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
	"sigrun/test/sim"
)

// watcher drives one Sentinel, as package daemon does.
type watcher struct {
	*sim.Host
	f      *fleet
	node   *sentinel.Node
	links  map[sentinel.LinkID]*pipe // nil while it dials
	tickAt time.Duration
	skew   time.Duration // of the wall clock

	file                 conf.File // on disk
	slowUntil, fullUntil time.Duration
	unsavable            int64 // votes up to this epoch failed to reach the disk when the last resort was due
}

func (s *watcher) moment() sentinel.Moment {
	return sentinel.Moment{Now: s.Now(), Wall: time.Unix(0, int64(s.Now()+s.skew))}
}

func (s *watcher) start() {
	s.Start(func(c *sim.Conn) {
		from := &session{}
		from.run = func(command []string) { s.serve(from, command) }
		from.pipe = s.f.newPipe(c, from.receive, func() {})
	})
	s.links = map[sentinel.LinkID]*pipe{}
	s.node = sentinel.New(s.file, sentinel.Options{Port: sentinelPort, Random: s.f.w.Rand}, s.moment())
	p := s.node.Periods()
	p.Info, p.Tilt = 3000, millisOf(tiltPeriod) // shorter waits make seeds cheaper
	if s.f.defect.hasty {
		p.LastResort = 0
	}
	s.unsavable = 0
	s.step((*sentinel.Node).Tick)
}

func (s *watcher) group() *sentinel.Group { return s.node.Groups()[0] }

func (s *watcher) primary() *server {
	at, _ := s.group().Primary()
	return s.f.server(at.Host)
}

func (s *watcher) step(event func(n *sentinel.Node)) {
	s.node.At(s.moment())
	event(s.node)
	for _, a := range s.node.Actions() {
		s.perform(a)
	}
	s.f.checkPrimary(s.group().Primary())
	if next := s.node.NextTick(); next != s.tickAt {
		s.tickAt = next
		s.After((next-s.Now())*103/100+time.Microsecond, func() { // never early, however slow the clock is
			if s.tickAt == next {
				s.step((*sentinel.Node).Tick)
			}
		})
	}
}

func (s *watcher) perform(a sentinel.Action) {
	switch a := a.(type) {
	case sentinel.Dial:
		s.dial(a)
	case sentinel.Send:
		if c := a.Command; c[0] == "SENTINEL" {
			if s.f.defect.beg && s.f.beggar == s && c[5] != sentinel.Nobody {
				c[4] = strconv.FormatInt(s.file.Groups[0].VoteEpoch, 10)
			}
			s.f.checkVote(s, proposal(c))
		}
		s.links[a.Link].send(a.Command)
	case sentinel.Hangup:
		if p := s.links[a.Link]; p != nil {
			p.conn.Cut()
			p.close()
		}
		delete(s.links, a.Link)
	case sentinel.Save:
		s.save(a.File)
	case sentinel.Event:
		s.f.w.Logf("%s %s %s", s.Name, a.Type, a.Text)
		s.f.onEvent(s, a.Type)
	case sentinel.Log:
		s.f.w.Logf("%s %s", s.Name, a.Text)
	}
}

func (s *watcher) dial(a sentinel.Dial) {
	s.links[a.Link] = nil
	lost := func() { s.step(func(n *sentinel.Node) { n.Lost(a.Link) }) }
	dial(s.Host, s.f.hosts[a.Addr.Host], func(c *sim.Conn) {
		switch _, wanted := s.links[a.Link]; {
		case c == nil:
			lost()
		case !wanted:
			c.Close()
		default:
			s.links[a.Link] = s.f.newPipe(c, func(m any) { s.step(func(n *sentinel.Node) { n.Received(a.Link, m.(resp.Reply)) }) }, lost)
			s.step(func(n *sentinel.Node) { n.Connected(a.Link, s.Name) })
		}
	})
}

func (s *watcher) save(f conf.File) {
	w, limit := s.f.w, 10*time.Millisecond
	if w.Now() < s.slowUntil {
		limit = 3 * time.Second
	}
	s.After(w.UpTo(limit), func() {
		err := errors.New("no space left")
		if w.Now() >= s.fullUntil {
			s.file, err = f, nil
		}
		s.step(func(n *sentinel.Node) {
			if err != nil && s.lastResortIsDue() {
				s.unsavable = f.Groups[0].VoteEpoch
			}
			n.Saved(err)
		})
	})
}

// lastResortIsDue reports whether the primary has counted as down for the time that we document.
func (s *watcher) lastResortIsDue() bool {
	fields := s.group().View().Primary()
	i := slices.Index(fields, "s-down-time")
	if i < 0 {
		return false
	}
	millis, _ := strconv.Atoi(fields[i+1])
	return millis >= 1000
}

func proposal(question []string) sentinel.Vote {
	epoch, _ := wire.ParseEpoch(question[4])
	return sentinel.Vote{Leader: question[5], Epoch: epoch}
}

func (s *watcher) serve(from *session, c []string) {
	switch c[0] {
	case "PING":
		from.send(pong)
	case "PUBLISH":
		s.step(func(n *sentinel.Node) { n.Hello(c[2]) })
		from.send(ok)
	case "SENTINEL":
		from.held = true
		primary, _ := wire.ParseAddr(c[2], c[3])
		reply := func(down bool, v sentinel.Vote) {
			s.f.checkVote(s, v)
			if s.f.defect.abstain {
				v.Leader = sentinel.Nobody
			}
			from.send(triple(map[bool]string{true: "1", false: "0"}[down], v.Leader, strconv.FormatInt(v.Epoch, 10)))
			from.held = false
			s.After(0, from.proceed)
		}
		s.step(func(n *sentinel.Node) { n.Ask(primary, proposal(c), reply) })
	default:
		from.send(ok)
	}
}
