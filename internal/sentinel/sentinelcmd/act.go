package sentinelcmd

import (
	"strings"

	"sigrun/internal/base/glob"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
)

// number parses the argument at index i.
func (c call) number(i int) (n int64, ok bool) { return num.ParseInt([]byte(c.args[i])) }

// PUBLISH __sentinel__:hello message

func publish(c call) error {
	if string(c.ctx.Arg(1)) != wire.HelloChannel {
		return command.ReplyError("ERR Only HELLO messages are accepted by Sentinel instances.")
	}
	// A hello can name a new primary, so require the same ACL permission as for requesting votes.
	if exec.MayRun(c.ctx, "sentinel", "is-master-down-by-addr", "host", "0", "0", sentinel.Nobody) {
		c.node.Hello(string(c.ctx.Arg(2)))
	}
	c.w.Int(1)
	return nil
}

// SENTINEL IS-PRIMARY-DOWN-BY-ADDR ip port epoch id

func isPrimaryDown(c call) error {
	port, portOK := c.number(1)
	epoch, epochOK := c.number(2)
	if !portOK || !epochOK {
		return command.ErrNotInteger
	}
	primary := wire.Addr{Host: c.args[0], Port: int(port)}
	proposed := sentinel.Vote{Leader: c.args[3], Epoch: epoch}

	wait, reply := replyLater()
	c.node.Ask(primary, proposed, func(down bool, v sentinel.Vote) {
		reply(func(w *resp.Writer) { writeAnswer(w, down, v) })
	})
	return wait
}

func writeAnswer(w *resp.Writer, down bool, v sentinel.Vote) {
	w.Array(3)
	if down {
		w.Int(1)
	} else {
		w.Int(0)
	}
	w.BulkString(v.Leader)
	w.Int(v.Epoch)
}

// SENTINEL MONITOR name host port quorum

func monitor(c call) error {
	const errHost = "ERR Invalid IP address or hostname specified"
	quorum, quorumOK := c.number(3)
	_, portOK := c.number(2)
	addr, addrOK := wire.ParseAddr(c.args[1], c.args[2])
	switch {
	case !quorumOK:
		return command.ReplyError("ERR Invalid quorum")
	case !portOK:
		return command.ReplyError("ERR Invalid port")
	case quorum < 1:
		return command.ReplyError("ERR " + conf.ErrQuorum)
	case !wire.IsWord(addr.Host), !wire.IsIP(addr.Host) && !c.node.Settings().ResolveHostnames:
		return command.ReplyError(errHost)
	case !addrOK:
		return command.ReplyError("ERR " + conf.ErrPort)
	}

	wait, reply := replyLater()
	add := func(n *sentinel.Node, resolved bool) {
		if !resolved {
			reply.fail(errHost)
			return
		}
		group := conf.Group{Name: c.args[0], Primary: addr, Policy: conf.NewPolicy(*n.Periods(), quorum)}
		if err := n.Monitor(group); err != nil {
			reply.fail("ERR " + err.Error())
			return
		}
		n.WhenSaved(reply.confirm)
	}
	if wire.IsIP(addr.Host) {
		add(c.node, true)
	} else {
		c.daemon.Resolve(addr.Host, add)
	}
	return wait
}

// SENTINEL REMOVE name

func remove(c call, g *sentinel.Group) error {
	g.Remove()
	return c.commit()
}

// SENTINEL RESET pattern

func reset(c call) error {
	count := int64(0)
	for _, g := range c.node.Groups() {
		if glob.Match([]byte(c.args[0]), []byte(g.Name())) {
			g.Reset()
			count++
		}
	}
	wait, reply := replyLater()
	c.node.WhenSaved(func(bool) { reply(func(w *resp.Writer) { w.Int(count) }) })
	return wait
}

// SENTINEL FAILOVER name [COORDINATED | FORCE]

func failover(c call, g *sentinel.Group) error {
	mode := sentinel.Planned
	switch {
	case len(c.args) == 1:
	case len(c.args) > 2:
		return command.ReplyError("ERR wrong number of arguments for 'sentinel|failover' command")
	case strings.EqualFold(c.args[1], "coordinated"):
		mode = sentinel.Coordinated
	case strings.EqualFold(c.args[1], "force"):
		mode = sentinel.Forced
	default:
		return command.ReplyError("ERR Unknown failover option specified")
	}
	err := g.Failover(mode)
	if err == nil {
		c.w.OK()
	}
	return err
}

// SENTINEL SIMULATE-FAILURE point [point ...]

func simulateFailure(c call) error {
	const election, promotion = "crash-after-election", "crash-after-promotion"
	points := c.node.CrashPoints()
	*points = 0
	for _, arg := range c.args {
		switch strings.ToLower(arg) {
		case election:
			*points |= sentinel.AfterElection
		case promotion:
			*points |= sentinel.AfterPromotion
		case "help":
			c.writeArray(election, promotion)
			return nil
		default:
			return command.ReplyError("ERR Unknown failure simulation specified")
		}
	}
	c.w.OK()
	return nil
}
