package fanout

import (
	"context"
	"sync"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// This file lets background work, which has no client, send commands to other nodes.

// Answer is what one node has replied.
type Answer struct {
	Node  *topology.Node
	Reply client.Reply
	Err   error // the node has not answered, or Reply is an error
}

// Closed reports whether Close has been called.
func (s *Service) Closed() bool { return s.ctx.Err() != nil }

// Nodes returns this node, and the others that have slots or can be reached, in the order of their IDs. The caller
// holds a worker lock.
func (s *Service) Nodes() (me *topology.Node, others []*topology.Node) {
	me = s.view.Myself
	for _, a := range s.nodes(s.mustAnswer) {
		if a.node.ID != me.ID {
			others = append(others, a.node)
		}
	}
	return me, others
}

// Ask sends a command to all nodes at once, as primaryuser in database db. It waits for their answers, for at most
// cluster-node-timeout. The caller holds no worker lock.
func (s *Service) Ask(nodes []*topology.Node, db int, words ...string) []Answer {
	ctx, cancel := context.WithTimeout(s.ctx, s.timeout())
	defer cancel()
	request := request{resp.AppendCommand(nil, words...), 1}
	answers := make([]Answer, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			a := answer{node: node, err: s.awaitCommit(ctx)}
			if a.err == nil {
				a.reply, a.err = s.links.do(ctx, destination{addr: s.addrOf(node), db: db}, request)
			}
			answers[i] = Answer{Node: node, Reply: a.reply, Err: a.failure()}
		})
	}
	asking.Wait()
	return answers
}
