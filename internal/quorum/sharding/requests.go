package sharding

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/client"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/shards"
)

var errNotLeader = asReply(quorum.ErrNotLeader)

// asReply adds the code ERR to an error. It keeps nil.
func asReply(err error) error {
	if err == nil {
		return nil
	}
	return command.ReplyError("ERR " + err.Error())
}

// Request makes a request of shards.Machine for the client of c, at the coordinator. The reply is OK once the new goals
// are committed, or an error.
func (s *Service) Request(c *command.Ctx, request func(m *shards.Machine) error) error {
	return s.atCoordinator(c, func(t *leadership) error { return t.request(request) })
}

// Plan is Request for a request that moves slots, and so needs their sizes.
func (s *Service) Plan(c *command.Ctx, request func(m *shards.Machine) error) error {
	return s.atCoordinator(c, func(t *leadership) error { return t.plan(request) })
}

// Add is Plan for shards.Machine.Add, with the groups that have a member at these addresses.
func (s *Service) Add(c *command.Ctx, addrs []quorum.Addr) error {
	return s.atCoordinator(c, func(t *leadership) error {
		var groups []*shards.Status
		for _, addr := range addrs {
			status, err := t.inspect(addr)
			if err != nil {
				return fmt.Errorf("the group of %s cannot be added: %w", addr, err)
			}
			groups = append(groups, status)
		}
		return t.plan(func(m *shards.Machine) error { return m.Add(groups) })
	})
}

// Replace lets this new group take the place of a lost shard. It returns false if no cluster expects one here.
func (s *Service) Replace(c *command.Ctx) (claimed bool, err error) {
	t := s.leadership.Load()
	if t == nil || !t.report.Load().isClaimed {
		return false, nil
	}
	return true, t.runFor(func() error { return t.request((*shards.Machine).Replace) })
}

// atCoordinator runs work beside the loop if this is the coordinator, or is in no cluster. Otherwise it passes the
// command on.
func (s *Service) atCoordinator(c *command.Ctx, work func(t *leadership) error) error {
	t, record := s.leadership.Load(), s.Current()
	switch {
	case t == nil:
		return errNotLeader
	case !c.MayBlock():
		return command.ReplyError("ERR A cluster of groups cannot be changed inside a transaction")
	case record.Shard != 0 && record.Shard != shards.Coordinator && !exec.SessionOf(c).Is(session.Shard):
		return s.askCoordinator(c)
	}
	return t.runFor(func() error { return work(t) })
}

// runFor returns the wait of a client whose reply is OK, or the error of work.
func (t *leadership) runFor(work func() error) error {
	wait, done := command.WaitForTask()
	t.start(func() { done(command.StatusOrError("OK", asReply(work()))) })
	return wait
}

func (t *leadership) request(request func(m *shards.Machine) error) (refusal error) {
	err := t.event(func(m *shards.Machine) { refusal = request(m) })
	return errors.Join(err, refusal)
}

func (t *leadership) plan(request func(m *shards.Machine) error) error {
	ctx, cancel := context.WithTimeout(t.ctx, measureTimeout)
	defer cancel()
	// While a shard is down, most requests are refused, and tools repeat them. The others must not scan for each.
	isDown := func(p shards.Peer) bool { return p.Down }
	if slices.ContainsFunc(t.s.Current().Peers, isDown) {
		cancel()
	}
	statuses := t.measureShards(ctx)
	return t.request(func(m *shards.Machine) error {
		m.Measured(statuses)
		if ctx.Err() != nil {
			m.MeasureAgain()
		}
		return request(m)
	})
}

// inspect returns the status of the group that has a member at an address. Its errors say what to do.
func (t *leadership) inspect(addr quorum.Addr) (*shards.Status, error) {
	hello, err := t.s.Member.Probe(t.ctx, addr)
	switch {
	case errors.Is(err, quorum.ErrWrongSecret):
		return nil, fmt.Errorf("%w. Give all groups the same quorum-secret", quorum.ErrWrongSecret)
	case err != nil:
		return nil, fmt.Errorf("cannot reach its quorum port %s (%w). Check that the group is running",
			addr.Link(), err)
	case hello.Level < shards.Level:
		return nil, fmt.Errorf("it runs Sigrun %s, which is too old. Upgrade it", hello.Version)
	case hello.Group == "":
		return nil, errors.New("it has not formed yet. Wait for quorum_state:ok in its INFO quorum")
	}
	conn, err := t.s.dial(t.ctx, withMembers([]quorum.Addr{addr}, hello), hello.Group)
	if err != nil {
		return nil, fmt.Errorf("%w. Wait for quorum_state:ok in its INFO quorum", err)
	}
	defer conn.Close()
	return t.s.exchange(conn, t.status(nil))
}

// coordinatorTimeouts is for how many quorum-timeouts a command may take at the coordinator. It may have to ask all
// shards.
const coordinatorTimeouts = 30

// askCoordinator sends the command of c to the coordinator, and returns the wait for its reply. This shard has checked
// the client's rights.
func (s *Service) askCoordinator(c *command.Ctx) error {
	t := s.leadership.Load()
	if t == nil {
		return errNotLeader
	}
	words := make([]string, len(c.Argv))
	for i, arg := range c.Argv {
		words[i] = string(arg)
	}
	wait, done := command.WaitForTask()
	t.start(func() {
		reply, err := s.callCoordinator(t.ctx, words)
		done(func(c *command.Ctx) error {
			if err == nil {
				gather.Write(c.W, reply)
			}
			return err
		})
	})
	return wait
}

// callCoordinator returns the coordinator's reply, or an error for the client.
func (s *Service) callCoordinator(ctx context.Context, words []string) (client.Reply, error) {
	conn, err := s.dialShard(ctx, shards.Coordinator)
	if err != nil {
		return client.Reply{}, command.ReplyError("CLUSTERDOWN This change needs the coordinator, which is shard 1. " +
			"Nothing has changed: " + err.Error())
	}
	defer conn.Close()
	// the write reports a broken connection
	_ = conn.Socket.SetDeadline(clock.Deadline(coordinatorTimeouts * s.timeout))
	reply, err := conn.Do(words...)
	if refusal, ok := errors.AsType[client.Error](err); ok {
		return reply, command.ReplyError(refusal)
	}
	if err != nil {
		return reply, command.ReplyError(
			"CLUSTERDOWN The cluster's coordinator has not answered, and may or may not have " +
				"made the change. Repeat the command")
	}
	return reply, nil
}
