package sharding

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
)

// These are multiples of quorum-timeout.
const (
	replyTimeouts = 3 // how long a status may take; it waits for a commit
	downTimeouts  = 2 // how long a shard may be silent before it counts as down; an election takes less
)

// links is a leader's links to the other shards. It is safe for concurrent use.
type links struct {
	t   *leadership
	mu  sync.Mutex // guards the map, and the marked fields of each link
	all map[shards.ID]*link
}

// link exchanges statuses with one shard, one request at a time, and takes published messages there.
type link struct {
	*links
	ctx    context.Context // ends when the shard leaves the map
	cancel context.CancelFunc
	due    event.Wakeup // a status should be sent now
	outbox outbox

	// links.mu guards these.
	contact    shards.Contact
	leaderCtx  context.Context // ends when the shard is known to have another leader, or goes down
	leaderLeft context.CancelFunc
	last       *shards.Status // the shard's last reply, or nil after a failure
	failure    error          // why the shard is down, or nil
}

// follow starts and stops links so that there is one for each contact.
func (ls *links) follow(contacts []shards.Contact) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	before := ls.all
	ls.all = make(map[shards.ID]*link, len(contacts))
	for _, contact := range contacts {
		l := before[contact.Shard]
		delete(before, contact.Shard)
		if l == nil {
			l = ls.newLink()
		}
		ls.all[contact.Shard], l.contact = l, contact
	}
	for _, gone := range before {
		gone.cancel()
	}
}

// newLink starts a link, whose goroutines wait for ls.mu.
func (ls *links) newLink() *link {
	l := &link{links: ls, due: event.NewWakeup()}
	l.ctx, l.cancel = context.WithCancel(ls.t.ctx)
	l.leaderCtx, l.leaderLeft = context.WithCancel(l.ctx)
	l.outbox.filled = event.NewWakeup()
	ls.t.start(l.run)
	ls.t.start(l.sendMessages)
	return l
}

// list returns the links in no particular order.
func (ls *links) list() []*link {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return slices.Collect(maps.Values(ls.all))
}

// announce sends the present status to all shards soon.
func (ls *links) announce() {
	for _, l := range ls.list() {
		l.due.Raise()
	}
}

// calledBy is called for each status request from another shard. If that shard has a new leader, calledBy drops the
// connections to the old one, which would take long to fail if it is frozen.
func (ls *links) calledBy(caller *shards.Status) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	switch l := ls.all[caller.Shard]; {
	case l == nil:
	case l.last == nil:
		l.due.Raise()
	case l.last.Group == caller.Group && l.last.Term < caller.Term:
		l.dropConnections()
		l.due.Raise()
	}
}

// dropConnections ends the connections to the shard's last leader. The caller holds links.mu.
func (l *link) dropConnections() {
	l.leaderLeft()
	l.leaderCtx, l.leaderLeft = context.WithCancel(l.ctx)
}

// state returns the last reply of a shard or nil, and why the shard is down or nil.
func (ls *links) state(id shards.ID) (last *shards.Status, failure error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l := ls.all[id]; l != nil {
		return l.last, l.failure
	}
	return nil, nil
}

// destination returns the shard's contact details, and a context that ends when the shard changes leader or goes down.
func (l *link) destination() (shards.Contact, context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contact, l.leaderCtx
}

func (l *link) run() {
	s := l.t.s
	repliedAt := proc.Uptime()
	for l.ctx.Err() == nil {
		err := l.exchangeStatuses(func() { repliedAt = proc.Uptime() })
		pause := busyPeriod
		if isDown := proc.Uptime()-repliedAt > downTimeouts*s.timeout; isDown && l.ctx.Err() == nil {
			l.markDown(err)
			pause = heartbeat
		}
		l.setLast(nil)
		l.rest(l.ctx, pause)
	}
}

// rest waits until a status is due, but no longer than d.
func (l *link) rest(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	l.due.Wait(ctx)
}

// exchangeStatuses connects to the shard, and exchanges statuses until an error. It calls replied after each valid
// reply.
func (l *link) exchangeStatuses(replied func()) error {
	t := l.t
	contact, ctx := l.destination()
	conn, leader, err := t.s.dialLeader(ctx, contact.Addrs, "") // the group may have been replaced
	if err != nil {
		if now := t.s.discover(ctx, contact.Addrs); len(now) > len(contact.Addrs) {
			conn, leader, err = t.s.dialLeader(ctx, now, "")
		}
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := l.checkLevel(ctx, leader); err != nil {
		return err
	}
	for last := (*shards.Status)(nil); ; {
		contact, _ = l.destination()
		request := t.status(last)
		request.To = &contact
		if last, err = t.s.exchange(conn, request); err != nil {
			return err
		}
		if err := l.report(contact.Shard, last); err != nil {
			return err
		}
		replied()
		l.setLast(last)
		l.rest(ctx, heartbeat)
	}
}

// checkLevel fails if the shard's leader is too old. Only a probe tells its format level.
func (l *link) checkLevel(ctx context.Context, leader quorum.Addr) error {
	hello, err := l.t.s.Member.Probe(ctx, leader)
	if err == nil && hello.Level < quorum.OldestLevel {
		err = quorum.TooOld(leader, hello.Level)
		l.markDown(err)
	}
	return err
}

// report passes a reply on to the machine.
func (l *link) report(asked shards.ID, reply *shards.Status) (refusal error) {
	if reply.Shard == asked && !l.t.hasChanged(reply) {
		l.t.deliver(reply)
		return nil
	}
	err := l.t.event(func(m *shards.Machine) { refusal = m.Replied(asked, reply) })
	return errors.Join(err, refusal)
}

func (l *link) setLast(reply *shards.Status) {
	l.mu.Lock()
	wasDown := reply != nil && l.failure != nil
	l.last = reply
	if wasDown {
		l.failure = nil
	}
	id := l.contact.Shard
	l.mu.Unlock()
	if wasDown {
		l.t.s.Logf(logs.Notice, "Shard %d answers again.", id)
	}
}

func (l *link) markDown(why error) {
	l.mu.Lock()
	isNew := l.failure == nil || errors.Is(why, quorum.ErrTooOld) && !errors.Is(l.failure, quorum.ErrTooOld)
	id := l.contact.Shard
	l.failure = why
	if isNew {
		l.dropConnections()
	}
	l.mu.Unlock()
	if isNew {
		l.t.s.Logf(logs.Warning, "Shard %d does not answer: %v", id, why)
	}
	if isNew || l.t.report.Load().statuses[id] != nil { // the shard may have sent a status since, then died
		_ = l.t.event(func(m *shards.Machine) { m.Lost(id) }) // the link ends with the leadership
	}
}

// exchange sends a status, and returns the other shard's.
func (s *Service) exchange(conn *client.Conn, request *shards.Status) (*shards.Status, error) {
	_ = conn.Socket.SetDeadline(clock.Deadline(replyTimeouts * s.timeout)) // the write reports a broken connection
	return askStatus(conn, request)
}

// askStatus sends QUORUM STATUS and returns the other shard's status. It sets no deadline.
func askStatus(conn *client.Conn, request *shards.Status) (*shards.Status, error) {
	reply, err := conn.Do("QUORUM", "STATUS", string(request.Encode()))
	if err != nil {
		return nil, err
	}
	return shards.DecodeStatus([]byte(reply.Text))
}

// Status carries out QUORUM STATUS, and returns the reply. It locks no partition, and so works during a slow command.
// If the request asks for slot sizes, the error is a command.Wait that delivers the reply later.
func (s *Service) Status(request []byte) ([]byte, error) {
	t := s.leadership.Load()
	if t == nil {
		return nil, errNotLeader
	}
	caller, err := shards.DecodeStatus(request)
	if err != nil {
		return nil, command.ReplyError("ERR " + err.Error())
	}
	if _, failure := t.links.state(caller.Shard); errors.Is(failure, quorum.ErrTooOld) {
		return nil, command.ReplyError("ERR " + failure.Error())
	}
	t.deliver(caller)
	t.links.calledBy(caller)
	if !caller.WantsSizes {
		return t.status(caller).Encode(), nil
	}
	wait, done := command.WaitForTask()
	t.start(func() {
		reply := t.measuredStatus(t.ctx, caller).Encode()
		done(func(c *command.Ctx) error {
			c.W.Bulk(reply)
			return nil
		})
	})
	return nil, wait
}

// dial connects to whichever of members is the leader, provided that the name of its group begins with group. It tries
// all at once, because the last known leader may be frozen. The connection closes when ctx ends.
func (s *Service) dial(ctx context.Context, members []quorum.Addr, group string) (*client.Conn, error) {
	conn, _, err := s.dialLeader(ctx, members, group)
	return conn, err
}

// dialLeader is dial, and also returns the leader's address.
func (s *Service) dialLeader(
	ctx context.Context, members []quorum.Addr, group string,
) (*client.Conn, quorum.Addr, error) {
	type leader struct {
		conn net.Conn
		addr quorum.Addr
	}
	attempts, giveUp := context.WithTimeout(ctx, downTimeouts*s.timeout)
	defer giveUp()
	opened, failures := make(chan leader), make(chan error, len(members))
	for _, addr := range members {
		go func() {
			conn, err := s.Member.OpenLink(attempts, addr, group)
			if err != nil {
				failures <- fmt.Errorf("%s: %w", addr, err)
				return
			}
			select {
			case opened <- leader{conn, addr}:
			case <-attempts.Done():
				_ = conn.Close() // nothing was sent
				failures <- attempts.Err()
			}
		}()
	}
	var last error
	for range members {
		select {
		case found := <-opened:
			return client.NewConn(closingWith(ctx, found.conn)), found.addr, nil
		case last = <-failures:
		}
	}
	return nil, quorum.Addr{}, fmt.Errorf("found no leader among its members (%w)", last)
}

// discover returns known, plus the members listed by the first of these servers that answers. The leader may be a
// member that was added recently.
func (s *Service) discover(ctx context.Context, known []quorum.Addr) []quorum.Addr {
	for _, addr := range known {
		if hello, err := s.Member.Probe(ctx, addr); err == nil {
			return withMembers(known, hello)
		}
	}
	return known
}

func withMembers(known []quorum.Addr, of *quorum.Hello) []quorum.Addr {
	all := slices.Clone(known)
	for _, m := range of.Members {
		if !slices.Contains(all, m.Addr) {
			all = append(all, m.Addr)
		}
	}
	return all
}

// boundConn is a connection that closes with a context.
type boundConn struct {
	net.Conn
	unbind func() bool
}

func closingWith(ctx context.Context, conn net.Conn) net.Conn {
	return boundConn{conn, context.AfterFunc(ctx, func() { _ = conn.Close() })}
}

// Close implements net.Conn.
func (c boundConn) Close() error {
	c.unbind()
	return c.Conn.Close()
}

// dialShard connects to the leader of a shard in the map. If there is none, it waits a little for an election.
func (s *Service) dialShard(ctx context.Context, id shards.ID) (conn *client.Conn, err error) {
	for deadline := proc.Uptime() + downTimeouts*s.timeout; ; clock.Sleep(busyPeriod) {
		record := s.Current()
		shard := record.Map.Shard(id)
		if shard == nil {
			return nil, fmt.Errorf("shard %d has left the cluster", id)
		}
		contact := record.Contact(shard)
		conn, err = s.dial(ctx, contact.Addrs, contact.Group)
		if err == nil || ctx.Err() != nil || proc.Uptime() > deadline || record.Peer(shard).Down {
			return conn, err
		}
	}
}

// Dial implements fanout.Groups.
func (s *Service) Dial(ctx context.Context, addr string) (net.Conn, error) {
	shard := s.Current().Find(addr)
	if shard == nil {
		return nil, errors.New("it has left the cluster")
	}
	conn, err := s.dialShard(ctx, shard.ID)
	if err != nil {
		return nil, err
	}
	return conn.Socket, nil
}

// shardName is the ID of a shard's node in a topology.View. Names sort like the numbers.
func shardName(id shards.ID) string { return fmt.Sprintf("shard-%03d", id) }
