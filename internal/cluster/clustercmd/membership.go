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

// meet is CLUSTER MEET ip port [bus-port]. It checks the arguments in Valkey's order.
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
		return errorf("Invalid node address specified: %s:%s", command.Text(c.Arg(2)), command.Text(c.Arg(3)))
	}
	return h.loggedChange(c, fmt.Sprintf("Cluster meet %s:%d", ip, port), func(a *cluster.Admin) error {
		a.Meet(ip.String(), uint16(port), uint16(busPort))
		return nil
	})
}

// forget is CLUSTER FORGET node-id.
func (h handlers) forget(c *command.Ctx) error {
	id := command.Text(c.Arg(2))
	return h.loggedChange(c, "Cluster forget "+id, func(a *cluster.Admin) error { return a.Forget(id) })
}

// replicate is CLUSTER REPLICATE node-id | NO ONE.
func (h handlers) replicate(c *command.Ctx) error {
	if len(c.Argv) == 3 {
		id := command.Text(c.Arg(2))
		return h.loggedChange(c, "Cluster replicate "+id, func(a *cluster.Admin) error {
			return a.Replicate(id, h.hasKeys(c))
		})
	}

	noOne := len(c.Argv) == 4 && command.Is(c.Arg(2), "no") && command.Is(c.Arg(3), "one")
	if !noOne {
		return c.ErrUsage()
	}
	return h.leaveClusterShard(c, "Cluster replicate no one", func(a *cluster.Admin) (bool, error) {
		return a.Detach(), nil
	})
}

// reset is CLUSTER RESET [HARD | SOFT].
func (h handlers) reset(c *command.Ctx) error {
	args := c.Args(2)
	hard := args.Flag("hard")
	switch {
	case len(c.Argv) > 3:
		return c.ErrUsage()
	case args.More() && !args.Flag("soft"):
		return command.ErrSyntax
	}
	return h.leaveClusterShard(c, "Cluster reset", func(a *cluster.Admin) (bool, error) {
		return a.Reset(hard, h.hasKeys(c))
	})
}

const allDBs = -1

// leaving is an event that may turn a replica into a primary without slots.
type leaving func(a *cluster.Admin) (wasReplica bool, err error)

// leaveClusterShard runs event, and deletes all data if that has turned this replica into a primary without slots.
func (h handlers) leaveClusterShard(c *command.Ctx, what string, event leaving) error {
	wasReplica := false
	err := h.loggedChange(c, what, func(a *cluster.Admin) (err error) {
		wasReplica, err = event(a)
		return err
	})
	if wasReplica {
		c.Tx.Global().Flush(allDBs, c.Config.Bool(config.LazyFreeLazyUserFlush))
		c.Effect([]byte("FLUSHALL"))
	}
	return err
}

// failoverRequests holds the log message for each failover mode.
var failoverRequests = [...]string{
	cluster.Graceful: "Manual failover user request accepted",
	cluster.Force:    "Forced failover user request accepted",
	cluster.Takeover: "Taking over the primary",
}

// failover is CLUSTER FAILOVER [FORCE | TAKEOVER]. For SHUTDOWN FAILOVER, a primary sends it to all its
// replicas, and names one of them with REPLICAID.
func (h handlers) failover(c *command.Ctx) error {
	mode := cluster.Graceful
	chosenID := ""
	args := c.Args(2)
	for args.More() {
		switch {
		case args.Flag("force"):
			mode = max(mode, cluster.Force)
		case args.Flag("takeover"):
			mode = cluster.Takeover
		case c.Origin == command.FromReplay && args.Option("replicaid"):
			chosenID = string(args.Next())
		default:
			return command.ErrSyntax
		}
	}

	event := func(a *cluster.Admin) error { return a.Failover(mode) }
	if c.Origin != command.FromReplay {
		return h.loggedChange(c, failoverRequests[mode], event)
	}
	if chosenID == h.Cluster().Myself().ID {
		h.applyFromPrimary(c, logged(c, "Forced failover primary request accepted", "primary", event))
	}
	return nil
}

// applyFromPrimary runs an event that this node's primary has sent. The same command in the AOF is ignored,
// because nodes.conf is newer.
func (h handlers) applyFromPrimary(c *command.Ctx, event func(a *cluster.Admin) error) {
	if !exec.EngineOf(c).State.Any(state.Replaying) {
		h.Cluster().ApplyFromPrimary(event)
	}
}

// bumpEpoch is CLUSTER BUMPEPOCH.
func (h handlers) bumpEpoch(c *command.Ctx) error {
	var epoch uint64
	var bumped bool
	h.Cluster().Change(exec.WorldOf(c), func(m *cluster.Machine) { epoch, bumped = m.Admin.BumpEpoch() })
	word := "STILL"
	if bumped {
		word = "BUMPED"
	}
	c.W.SimpleString(fmt.Sprintf("%s %d", word, epoch))
	return nil
}

// setConfigEpoch is CLUSTER SET-CONFIG-EPOCH epoch.
func (h handlers) setConfigEpoch(c *command.Ctx) error {
	epoch, ok := num.ParseInt(c.Arg(2))
	if !ok {
		return command.ErrNotInteger
	}
	return h.change(c, func(a *cluster.Admin) error { return a.SetEpoch(epoch) })
}

// saveConfig is CLUSTER SAVECONFIG.
func (h handlers) saveConfig(c *command.Ctx) error {
	if err := h.Cluster().Save(); err != nil {
		return command.ReplyError("ERR error saving the cluster node config: " + vfs.Reason(err))
	}
	c.W.OK()
	return nil
}
