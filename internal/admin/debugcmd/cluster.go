package debugcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/command"
)

// clusterSwitch returns a subcommand that sets a debug option of the cluster bus from its integer argument.
func clusterSwitch(set func(s *cluster.Debug, n int64)) func(*debugger, *command.Ctx) error {
	return func(d *debugger, c *command.Ctx) error {
		n, ok := num.ParseInt(c.Arg(2))
		if !ok {
			return command.ErrNotInteger
		}
		if bus := d.Cluster(); bus != nil {
			bus.Step(func(m *cluster.Machine) { set(m.Debug(), n) })
		}
		c.W.OK()
		return nil
	}
}

// dropPackets makes the cluster bus drop packets of type kind. -2 means all types, and -1 none.
func dropPackets(s *cluster.Debug, kind int64) {
	s.Drop = 0
	for t := range int64(wire.Types) {
		if kind == t || kind == -2 {
			s.Drop |= 1 << t
		}
	}
}

// DEBUG CLUSTERLINK KILL (TO | FROM | ALL) node-id

func killClusterLink(d *debugger, c *command.Ctx) (err error) {
	all := command.Is(c.Arg(3), "all")
	to, from := all || command.Is(c.Arg(3), "to"), all || command.Is(c.Arg(3), "from")
	switch {
	case !command.Is(c.Arg(2), "kill"):
		return c.ErrUsage()
	case d.Cluster() == nil:
		return command.ReplyError("ERR Debug option only available for cluster mode enabled setup!")
	}
	d.Cluster().Step(func(m *cluster.Machine) { err = m.Admin.KillLinks(command.Text(c.Arg(4)), to, from) })
	switch {
	case err != nil:
		return err
	case !to && !from:
		return command.ReplyError("ERR Unknown direction " + command.Text(c.Arg(3)))
	}
	c.W.OK()
	return nil
}
