package clustercmd

import (
	"fmt"
	"math"
	"net/netip"

	"sigrun/internal/base/num"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/sys/vfs"
)

// CLUSTER MEET ip port [bus-port]

func (h handlers) meet(c *command.Ctx) error {
	if len(c.Argv) > 5 {
		return c.ErrUsage()
	}
	port, ok := num.ParseInt(c.Arg(3))
	if !ok {
		return command.ReplyError("ERR Invalid base port specified: " + command.Text(c.Arg(3)))
	}
	busPort := port + nodesconf.BusPortOffset
	if len(c.Argv) == 5 {
		busPort, ok = num.ParseInt(c.Arg(4))
	}
	ip, err := netip.ParseAddr(string(c.Arg(2)))
	switch {
	case port <= 0 || port > math.MaxUint16:
		return command.ReplyError("ERR Port number is out of range")
	case !ok:
		return command.ReplyError("ERR Invalid bus port specified: " + command.Text(c.Arg(4)))
	case busPort <= 0 || busPort > math.MaxUint16:
		return command.ReplyError("ERR Cluster bus port number is out of range")
	case err != nil || ip.Zone() != "":
		return command.ReplyError("ERR Invalid node address specified: " + command.Text(c.Arg(2)) + ":" + command.Text(c.Arg(3)))
	}
	return h.request(c, fmt.Sprintf("Cluster meet %s:%d", ip, port), func(a *cluster.Admin) error {
		a.Meet(ip.String(), uint16(port), uint16(busPort))
		return nil
	})
}

// CLUSTER FORGET node-id

func (h handlers) forget(c *command.Ctx) error {
	id := command.Text(c.Arg(2))
	return h.request(c, "Cluster forget "+id, func(a *cluster.Admin) error { return a.Forget(id) })
}

// CLUSTER REPLICATE node-id | NO ONE

func (h handlers) replicate(c *command.Ctx) error {
	switch id := command.Text(c.Arg(2)); {
	case len(c.Argv) == 3:
		return h.request(c, "Cluster replicate "+id, func(a *cluster.Admin) error { return a.Replicate(id, h.hasKeys(c)) })
	case len(c.Argv) > 4 || !command.Is(c.Arg(2), "no") || !command.Is(c.Arg(3), "one"):
		return c.ErrUsage()
	}
	return h.leaveShard(c, "Cluster replicate no one", func(a *cluster.Admin) (bool, error) { return a.Detach(), nil })
}

// CLUSTER RESET [HARD | SOFT]

func (h handlers) reset(c *command.Ctx) error {
	args := c.Args(2)
	hard := args.Flag("hard")
	switch {
	case len(c.Argv) > 3:
		return c.ErrUsage()
	case args.More() && !args.Flag("soft"):
		return command.ErrSyntax
	}
	return h.leaveShard(c, "Cluster reset", func(a *cluster.Admin) (bool, error) { return a.Reset(hard, h.hasKeys(c)) })
}

const allDBs = -1

// leaveShard runs an event that may turn a replica into a primary without slots, and then deletes
// its data.
func (h handlers) leaveShard(c *command.Ctx, what string, event func(a *cluster.Admin) (wasReplica bool, err error)) error {
	wasReplica := false
	err := h.request(c, what, func(a *cluster.Admin) (err error) {
		wasReplica, err = event(a)
		return err
	})
	if wasReplica {
		c.Tx.Global().Flush(allDBs, exec.EngineOf(c).Config.Bool(config.LazyFreeLazyUserFlush))
		c.Effect([]byte("FLUSHALL"))
	}
	return err
}

// CLUSTER FAILOVER [FORCE | TAKEOVER]

var failoverRequests = [...]string{
	cluster.Graceful: "Manual failover user request accepted",
	cluster.Force:    "Forced failover user request accepted",
	cluster.Takeover: "Taking over the primary",
}

func (h handlers) failover(c *command.Ctx) error {
	mode, chosen := cluster.Graceful, ""
	for args := c.Args(2); args.More(); {
		switch {
		case args.Flag("force"):
			mode = max(mode, cluster.Force)
		case args.Flag("takeover"):
			mode = cluster.Takeover
		case c.Origin == command.FromReplay && args.Option("replicaid"):
			chosen = string(args.Next())
		default:
			return command.ErrSyntax
		}
	}
	event := func(a *cluster.Admin) error { return a.Failover(mode) }
	if c.Origin != command.FromReplay {
		return h.request(c, failoverRequests[mode], event)
	}
	if chosen == h.Cluster().Myself().ID {
		h.obey(c, event)
	}
	return nil
}

// obey runs an event that this node's primary has sent. The same command in the AOF is ignored,
// because nodes.conf is newer.
func (h handlers) obey(c *command.Ctx, event func(a *cluster.Admin) error) {
	if !exec.EngineOf(c).State.Any(state.Replaying) {
		h.Cluster().ApplyFromPrimary(event)
	}
}

// CLUSTER BUMPEPOCH

func (h handlers) bumpEpoch(c *command.Ctx) error {
	epoch, bumped := uint64(0), false
	h.Cluster().Change(exec.WorkerOf(c), func(m *cluster.Machine) { epoch, bumped = m.Admin.BumpEpoch() })
	word := "STILL"
	if bumped {
		word = "BUMPED"
	}
	c.W.SimpleString(fmt.Sprintf("%s %d", word, epoch))
	return nil
}

// CLUSTER SET-CONFIG-EPOCH epoch

func (h handlers) setConfigEpoch(c *command.Ctx) error {
	epoch, ok := num.ParseInt(c.Arg(2))
	if !ok {
		return command.ErrNotInteger
	}
	return h.change(c, func(a *cluster.Admin) error { return a.SetEpoch(epoch) })
}

// CLUSTER SAVECONFIG

func (h handlers) saveConfig(c *command.Ctx) error {
	if err := h.Cluster().Save(); err != nil {
		return command.ReplyError("ERR error saving the cluster node config: " + vfs.Reason(err))
	}
	c.W.OK()
	return nil
}
