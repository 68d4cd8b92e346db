package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/test/sim"
)

// dataset is a server's writes, by their numbers. Its length is the replication offset.
type dataset struct {
	history, previous string
	branchedAt        int
	writes            []int
}

// server models a server whose data survives a restart.
type server struct {
	*sim.Host
	dataset
	f        *fleet
	runID    string
	priority int
	sessions []*session

	follows, configured wire.Addr // zero on a primary
	uplink              *pipe
	attempt             int
	linkUp              bool
	linkLostAt          time.Duration // 0 if the link was never up

	pausedUntil time.Duration
	refusal     string     // the error for each command of a transaction, or ""
	successor   *wire.Addr // the target of a FAILOVER that is running
}

func (s *server) isPrimary() bool { return s.follows == wire.Addr{} }

func (s *server) paused() bool { return s.successor != nil || s.f.w.Now() < s.pausedUntil }

func (s *server) start() {
	s.runID, s.sessions, s.pausedUntil, s.successor = s.f.newID(), nil, 0, nil
	s.Start(func(c *sim.Conn) {
		from := &session{}
		from.run = func(command []string) { s.serve(from, command) }
		from.pipe = s.f.newPipe(c, from.receive, func() { s.drop(func(*session) bool { return false }) })
		s.sessions = append(s.sessions, from)
	})
	s.follow(s.configured)
}

func (s *server) drop(which func(*session) bool) {
	s.sessions = slices.DeleteFunc(slices.Clone(s.sessions), func(o *session) bool {
		if which(o) {
			o.close()
		}
		return o.closed
	})
}

func isFollower(o *session) bool { return o.follower != nil }

func (s *server) follow(to wire.Addr) {
	s.f.w.Logf("%s follows %v", s.Name, to)
	s.uplink.close()
	s.follows, s.linkUp, s.linkLostAt = to, false, 0
	s.attempt++
	if s.isPrimary() {
		s.history, s.previous, s.branchedAt = s.f.newID(), s.history, len(s.writes)
		s.drop(isFollower)
	} else {
		s.connect(s.attempt)
	}
}

func (s *server) connect(attempt int) {
	if attempt != s.attempt {
		return
	}
	retry := func() {
		if s.linkUp {
			s.linkUp, s.linkLostAt = false, s.f.w.Now()
		}
		s.After(s.f.w.UpTo(time.Second), func() { s.connect(attempt) })
	}
	dial(s.Host, s.f.hosts[s.follows.Host], func(c *sim.Conn) {
		switch {
		case attempt != s.attempt:
		case c == nil:
			retry()
		default:
			s.uplink = s.f.newPipe(c, s.apply, retry)
			s.uplink.send([]string{"PSYNC", s.Name, strconv.FormatBool(s.successor != nil)})
		}
	})
}

// apply takes what the primary sends: all its data, or one write.
func (s *server) apply(m any) {
	switch m := m.(type) {
	case dataset:
		s.dataset, s.linkUp, s.successor = m, true, nil
		s.drop(isFollower)
	case int:
		s.write(m)
	}
	s.uplink.send([]string{"ACK", strconv.Itoa(len(s.writes))})
}

func (s *server) write(n int) {
	s.writes = append(s.writes, n)
	for _, o := range s.sessions {
		if isFollower(o) {
			o.send(n)
		}
	}
}

func (s *server) serve(from *session, command []string) {
	switch name := command[0]; {
	case name == "PSYNC":
		if command[2] == "true" && !s.isPrimary() {
			s.follow(wire.Addr{})
		}
		if !s.isPrimary() && !s.linkUp {
			s.drop(func(o *session) bool { return o == from })
			return
		}
		from.follower = s.f.server(command[1])
		from.send(dataset{s.history, s.previous, s.branchedAt, slices.Clone(s.writes)})
	case name == "ACK":
		from.acked, _ = strconv.Atoi(command[1])
		s.handOver()
	case name == "PUBLISH" && s.paused():
		from.held, from.input = true, append([][]string{command}, from.input...)
		s.After(50*time.Millisecond, func() {
			from.held = false
			from.proceed()
		})
	case from.queued != nil && s.refusal != "" || from.aborted:
		from.aborted = name != "EXEC"
		if !from.aborted {
			from.queued = nil
		}
		from.send(resp.Reply{Err: resp.ReplyError(cmp.Or(s.refusal, "EXECABORT"))})
	case name == "EXEC":
		var all resp.Reply
		for _, queued := range from.queued {
			all.Elems = append(all.Elems, s.execute(from, queued))
		}
		from.queued = nil
		from.send(all)
	case from.queued != nil:
		from.queued = append(from.queued, command)
		from.send(ok)
	default:
		from.send(s.execute(from, command))
	}
}

func (s *server) execute(from *session, c []string) resp.Reply {
	switch c[0] {
	case "PING":
		return pong
	case "INFO":
		return resp.Reply{Text: s.info()}
	case "MULTI":
		from.queued = [][]string{}
	case "SUBSCRIBE":
		from.subscribed = true
	case "PUBLISH":
		var message any = triple("message", c[1], c[2])
		for _, o := range s.sessions {
			if o.subscribed {
				o.send(message)
			}
		}
	case "CONFIG":
		s.configured = s.follows
	case "SLAVEOF":
		return s.replicaOf(c[1], c[2])
	case "FAILOVER":
		return s.failover(c)
	case "CLIENT":
		switch c[1] {
		case "KILL":
			s.drop(func(o *session) bool { return o != from && !isFollower(o) && o.subscribed == (c[3] == "pubsub") })
		case "PAUSE":
			s.pausedUntil = max(s.pausedUntil, s.f.w.Now()+millis(c[2]))
		case "UNPAUSE":
			s.pausedUntil = 0
		}
	default:
		panic("unexpected command " + c[0])
	}
	return ok
}

func millis(text string) time.Duration {
	n, _ := strconv.Atoi(text)
	return time.Duration(n) * time.Millisecond
}

func (s *server) replicaOf(host, port string) resp.Reply {
	var to wire.Addr
	if host != "NO" {
		to, _ = wire.ParseAddr(host, port)
	}
	switch {
	case host == s.Name:
		s.f.w.Failf(notOwnReplica, "%s is told to follow %v", s.Name, to)
	case s.successor != nil:
		return failed
	case to != s.follows:
		s.follow(to)
	}
	return ok
}

func (s *server) failover(c []string) resp.Reply {
	if c[1] == "ABORT" {
		if s.successor != nil && !s.isPrimary() {
			s.follow(wire.Addr{})
		}
		s.successor = nil
		return ok
	}
	to, _ := wire.ParseAddr(c[2], c[3])
	if !s.isPrimary() || s.successor != nil || !s.streamsTo(to, 0) {
		return failed
	}
	s.successor = &to
	s.After(0, s.handOver)
	s.After(millis(c[5]), func() {
		if s.successor == &to && s.isPrimary() {
			s.successor = nil
		}
	})
	return ok
}

func (s *server) streamsTo(a wire.Addr, acked int) bool {
	return a.Port == s.f.announcedPort &&
		slices.ContainsFunc(s.sessions, func(o *session) bool { return isFollower(o) && o.follower.Name == a.Host && o.acked >= acked })
}

func (s *server) handOver() {
	if s.successor != nil && s.isPrimary() && s.streamsTo(*s.successor, len(s.writes)) {
		s.follow(*s.successor)
	}
}

func (s *server) info() string {
	state := ""
	if s.successor != nil {
		state = "failover-in-progress"
	}
	b := fmt.Appendf(nil, "run_id:%s\nmaster_replid:%s\nmaster_replid2:%s\nsecond_repl_offset:%d\nmaster_failover_state:%s\ndb0:keys=%d\n",
		s.runID, s.history, s.previous, s.branchedAt+1, cmp.Or(state, "no-failover"), len(s.writes))
	for _, o := range s.sessions {
		if isFollower(o) {
			b = fmt.Appendf(b, "slave0:ip=%s,port=%d,state=online\n", o.follower.Name, s.f.announcedPort)
		}
	}
	switch {
	case s.isPrimary():
		return string(b) + "role:master"
	case s.linkUp:
		b = append(b, "master_link_status:up\n"...)
	case s.linkLostAt != 0:
		b = fmt.Appendf(b, "master_link_down_since_seconds:%d\n", (s.f.w.Now()-s.linkLostAt)/time.Second)
	}
	return string(fmt.Appendf(b, "role:slave\nmaster_host:%s\nmaster_port:%d\nslave_repl_offset:%d\nslave_priority:%d",
		s.follows.Host, s.follows.Port, len(s.writes), s.priority))
}
