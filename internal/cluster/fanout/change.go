package fanout

import (
	"bufio"
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/net/client"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// change runs a write command locally and, unless it is rejected here, on the other primaries. It continues even if the
// client disconnects.
func (s *Service) change(c *command.Ctx, rule gather.Rule) error {
	others := s.otherPrimaries()
	switch {
	case len(others) == 0:
		return rule.Part(c)
	case c.Nested():
		return errNested(c.Spec)
	case s.view.Down:
		return errDown
	}

	own := &answer{node: s.view.Myself, own: true}
	own.record(c, rule.Part)
	if own.refuses(rule) {
		return own.failure()
	}
	r := s.send(c, request{}.with(c.Argv...), others, s.timeout())
	return r.await(c, nil, func(c *command.Ctx) error { return concludeChange(c, rule, own, others) })
}

// otherPrimaries returns an empty answer for each other node that has to apply a change.
func (s *Service) otherPrimaries() []*answer {
	return s.primaries(func(n *topology.Node) bool { return n != s.view.Myself && s.mustAnswer(n) })
}

// refuses reports whether the node failed to apply a change. An error that means "already applied" does not count.
func (a *answer) refuses(rule gather.Rule) bool { return a.failure() != nil && !rule.Repeated(a.reply) }

// concludeChange replies to the client once all primaries have answered a write command. It uses the first successful
// reply. If every node had already applied the change, the client gets the error that says so.
func concludeChange(c *command.Ctx, rule gather.Rule, own *answer, others []*answer) error {
	const advice = ". Other nodes have made the change; repeat the command to complete it"
	chosen := own
	for _, a := range others {
		if a.refuses(rule) && !a.node.Slots.Empty() { // a node without slots catches up when it gets its first slot
			return command.ReplyError(a.failure().Error() + advice)
		}
		if chosen.failure() != nil && a.failure() == nil {
			chosen = a
		}
	}
	if err := chosen.failure(); err != nil {
		return err
	}
	gather.Write(c.W, chosen.reply)
	return nil
}

// SetView puts a new view of the cluster into effect. The caller has locked all partitions.
//
// A primary is sent the index definitions when it joins, so that they arrive before its keys. They are sent again when
// it gets its first slot, in case it has missed a change.
func (s *Service) SetView(v *topology.View) {
	before := s.view
	s.view = v
	if before == nil || before.Myself.Slots.Empty() || s.Groups != nil {
		return
	}
	for id, n := range v.Nodes {
		if needsDefinitions(before.Nodes[id], n) && len(s.Definitions()) > 0 {
			go s.sendDefinitions(id, firstRetry)
		}
	}
}

// needsDefinitions reports whether n is a primary that has just joined, or has got its first slot. old
// is the same node in the view before, or nil.
func needsDefinitions(old, n *topology.Node) bool {
	switch {
	case n.Replica:
		return false
	case old == nil:
		return true
	}
	return !old.Replica && old.Slots.Empty() && !n.Slots.Empty()
}

// The delay between attempts to send the index definitions doubles from firstRetry up to longestRetry.
const (
	firstRetry   = time.Second
	longestRetry = time.Minute
)

// sendDefinitions sends the index definitions to the node id. On failure it retries after pause, with backoff, for as
// long as the node is a primary.
func (s *Service) sendDefinitions(id string, pause time.Duration) {
	to, definitions := s.definitionsFor(id)
	if len(definitions) == 0 {
		return
	}

	if err := s.transact(to, splitCommands(definitions)); err != nil && s.ctx.Err() == nil {
		s.Logf(logs.Warning, "Could not send the search indexes to node %s, trying again in %v: %v",
			id, pause, err)
		clock.AfterFunc(clock.Real, pause, func() { s.sendDefinitions(id, min(2*pause, longestRetry)) })
	}
}

// definitionsFor returns where the node id is, and the commands that define the indexes. There are none if the node is
// not a primary, or the service is closed.
func (s *Service) definitionsFor(id string) (to destination, definitions []byte) {
	s.closeMu.Lock()
	defer s.closeMu.Unlock()
	if s.Closed() {
		return to, nil
	}
	s.Background.Do(func(*keyspace.Txn) {
		if n := s.view.Nodes[id]; n != nil && !n.Replica {
			to.addr = s.addrOf(n)
			definitions = s.Definitions()
		}
	})
	return to, definitions
}

// splitCommands decodes a sequence of RESP commands into their arguments.
func splitCommands(encoded []byte) (commands [][]string) {
	in := bufio.NewReader(bytes.NewReader(encoded))
	for {
		words, err := client.ReadReply(in)
		if err != nil {
			return commands
		}
		commands = append(commands, words.Texts())
	}
}

// transact runs commands on another node as one transaction, and returns the first error. It ignores errors that mean
// "already applied".
func (s *Service) transact(to destination, commands [][]string) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.timeout())
	defer cancel()
	c, err := s.links.connect(ctx, to)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, c.hangUp)

	batch := slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	replies, err := c.Pipeline(batch...)
	if err != nil {
		return err
	}
	for _, r := range replies {
		if r.Err != nil {
			return r.Err
		}
	}

	results := replies[len(replies)-1]
	for i, words := range commands {
		rule := s.Rules[strings.ToLower(words[0])]
		if r := results.At(i); r.Err != nil && !rule.Repeated(r) {
			return r.Err
		}
	}
	return nil
}
