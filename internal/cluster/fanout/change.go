package fanout

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/logs"
)

// change makes a change here and, unless it is wrong, on the other primaries. It goes on even
// if the client leaves.
func (s *Service) change(c *command.Ctx, rule gather.Rule) error {
	others := s.primaries(func(n *topology.Node) bool { return n != s.view.Myself && s.counts(n) })
	switch {
	case len(others) == 0:
		return rule.Part(c)
	case s.view.Down:
		return errDown
	}
	refused := func(a *answer) bool { return !rule.Repeated(a.reply) && a.failure() != nil }
	own := &answer{node: s.view.Myself, own: true}
	own.record(c, rule.Part)
	if refused(own) {
		return own.failure()
	}
	return s.send(c, others, s.timeout()).await(c, nil, func(c *command.Ctx) error {
		best := own
		for _, a := range others {
			if refused(a) && !a.node.Slots.Empty() { // one without slots catches up when it gets some
				return command.ReplyError(a.failure().Error() + ". Other nodes have made the change; repeat the command to complete it")
			}
			if best.failure() != nil && a.failure() == nil {
				best = a
			}
		}
		if best.failure() == nil {
			gather.Write(c.W, best.reply)
		}
		return best.failure()
	})
}

// SetView puts a new view of the cluster into effect. The caller has entered all shards.
//
// A primary gets the definitions when it joins, so that they are there before its keys. It gets
// them again with its first slot, in case it has missed a change.
func (s *Service) SetView(v *topology.View) {
	before := s.view
	s.view = v
	if before == nil || before.Myself.Slots.Empty() {
		return
	}
	for id, n := range v.Nodes {
		old := before.Nodes[id]
		if !n.Replica && (old == nil || !old.Replica && old.Slots.Empty() && !n.Slots.Empty()) && len(s.Definitions()) > 0 {
			go s.teach(id, time.Second)
		}
	}
}

// teach sends the definitions to a node. It tries again for as long as that is a primary.
func (s *Service) teach(id string, pause time.Duration) {
	var to destination
	var definitions []byte
	s.withWorker(func() {
		if n := s.view.Nodes[id]; n != nil && !n.Replica {
			to.addr, definitions = s.addrOf(n), s.Definitions()
		}
	})
	if len(definitions) == 0 {
		return
	}
	if err := s.transact(to, definitions); err != nil && s.ctx.Err() == nil {
		s.Engine.Logf(logs.Warning, "Could not send the search indexes to node %s, trying again in %v: %v", id, pause, err)
		clock.AfterFunc(clock.Real, pause, func() { s.teach(id, min(2*pause, time.Minute)) })
	}
}

// transact runs commands, given in RESP, as one transaction. The node may have made some of the changes before.
func (s *Service) transact(to destination, commands []byte) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.timeout())
	defer cancel()
	c, err := s.links.connect(ctx, to)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, c.hangUp)
	batch := [][]string{{"MULTI"}}
	in := bufio.NewReader(bytes.NewReader(resp.AppendCommand(commands, "EXEC")))
	for words, err := client.ReadReply(in); err == nil; words, err = client.ReadReply(in) {
		batch = append(batch, words.Texts())
	}
	replies, err := c.Pipeline(batch...)
	if err != nil {
		return err
	}
	for _, r := range replies {
		err = cmp.Or(err, r.Err)
	}
	results := replies[len(replies)-1]
	for i, words := range batch[1 : len(batch)-1] {
		if r := results.At(i); !s.Rules[strings.ToLower(words[0])].Repeated(r) {
			err = cmp.Or(err, r.Err)
		}
	}
	return err
}
