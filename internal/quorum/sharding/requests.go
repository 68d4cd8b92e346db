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

// asReply turns err into an error reply with the code ERR. It returns nil for nil.
func asReply(err error) error {
	if err == nil {
		return nil
	}
	return command.ReplyError("ERR " + err.Error())
}

// Request runs request on the coordinator's state machine; other shards forward the command of c there. The client gets
// OK once the change is committed, or an error.
func (s *Service) Request(c *command.Ctx, request func(m *shards.Machine) error) error {
	return s.atCoordinator(c, func(t *leadership) error { return t.request(request) })
}

// Plan is like Request, but first measures the slot sizes, for a request that moves slots.
func (s *Service) Plan(c *command.Ctx, request func(m *shards.Machine) error) error {
	return s.atCoordinator(c, func(t *leadership) error { return t.plan(request) })
}

// Add has the coordinator add the groups that have a member at addrs as shards, and plan the slot moves.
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

// atCoordinator runs work in the background if this group is the coordinator, or is in no cluster. Otherwise it
// forwards the command to the coordinator.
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

// runFor runs work in the background, and returns a command.Wait that replies OK or with the error of work.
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
	// While a shard is down, most requests are refused, and tools retry them. Skip measuring, or the other shards would
	// scan all their keys for each retry.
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
	case hello.Level < quorum.OldestLevel:
		return nil, quorum.TooOld(addr, hello.Level)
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

// coordinatorTimeouts is how long a command may take at the coordinator, in multiples of quorum-timeout. The
// coordinator may have to ask all shards.
const coordinatorTimeouts = 30

// askCoordinator forwards the command of c to the coordinator, and returns a command.Wait that delivers the reply. This
// shard has already checked the client's permissions.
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
	// If the connection is broken, Do reports it.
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
