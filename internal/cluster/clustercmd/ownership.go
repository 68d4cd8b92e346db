package clustercmd

import (
	"fmt"
	"slices"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
)

// CLUSTER ADDSLOTS slot [slot ...], CLUSTER ADDSLOTSRANGE first last [first last ...], and the same with DEL

// changeSlots returns one of these four. width is how many arguments make a range.
func (h handlers) changeSlots(add bool, width int) command.Handler {
	return func(c *command.Ctx) error {
		if len(c.Argv)%width != 0 {
			return command.ReplyError("ERR wrong number of arguments for '" + c.Spec.Name + "' command")
		}
		for args := c.Args(2); args.More() && width == 1; { // here a bad number is reported before a busy slot
			args.Slot()
			if args.Err() != nil {
				return args.Err()
			}
		}
		return h.change(c, func(a *cluster.Admin) error {
			named, assigned := new(topology.SlotSet), a.Assigned()
			for i := 2; i < len(c.Argv); i += width {
				if err := addRange(named, c.ArgsTo(i, i+width), assigned, add); err != nil {
					return err
				}
			}
			if add {
				return a.AddSlots(named)
			}
			a.DeleteSlots(named)
			return nil
		})
	}
}

// addRange adds a range to named. Its slots must all be free, or else all be assigned.
func addRange(named *topology.SlotSet, ends command.Args, assigned *topology.SlotSet, free bool) error {
	first := ends.Slot()
	last := first
	if ends.More() {
		last = ends.Slot()
	}
	if ends.Err() != nil {
		return ends.Err()
	}
	if first > last {
		return command.ReplyError(fmt.Sprintf("ERR start slot number %d is greater than end slot number %d", first, last))
	}
	for slot := first; slot <= last; slot++ {
		switch {
		case free && assigned.Has(slot):
			return command.ReplyError(fmt.Sprintf("ERR Slot %d is already busy", slot))
		case !free && !assigned.Has(slot):
			return command.ReplyError(fmt.Sprintf("ERR Slot %d is already unassigned", slot))
		case named.Has(slot):
			return command.ReplyError(fmt.Sprintf("ERR Slot %d specified multiple times", slot))
		}
		named.Add(slot)
	}
	return nil
}

// CLUSTER FLUSHSLOTS

func (h handlers) flushSlots(c *command.Ctx) error {
	return h.change(c, func(a *cluster.Admin) error { return a.FlushSlots(h.hasKeys(c)) })
}

// CLUSTER SETSLOT slot (IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE) [TIMEOUT milliseconds]

const (
	defaultSetSlotTimeout = 2000 // milliseconds

	errSetSlotAction = command.ReplyError("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP")
)

var slotActions = []string{cluster.Stable: "stable", cluster.Migrating: "migrating", cluster.Importing: "importing", cluster.Assign: "node"}

// parseSetSlot also returns until when to wait for replicas, in Unix milliseconds; 0 for ever.
func parseSetSlot(c *command.Ctx) (s cluster.SlotChange, until int64, err error) {
	args := c.Args(2)
	s.Slot = args.Slot()
	if args.Err() != nil {
		return s, 0, args.Err()
	}
	action := slices.IndexFunc(slotActions, args.Flag)
	s.Action = cluster.SlotAction(action)
	if action < 0 || s.Action != cluster.Stable && !args.More() {
		return s, 0, errSetSlotAction
	}
	if s.Action != cluster.Stable {
		s.Node = command.Text(args.Next())
	}
	for until = c.Now() + defaultSetSlotTimeout; args.More() && err == nil; {
		switch {
		case !args.Flag("timeout"):
			args.Next() // as in Valkey
		case !args.More():
			err = command.ReplyError("ERR Missing timeout value")
		default:
			until, err = c.TimeoutMillis(args.Next())
		}
	}
	return s, until, err
}

// setSlot changes the slot on the replicas first. Otherwise a failover could promote one that
// knows nothing of a migration.
func (h handlers) setSlot(c *command.Ctx) error {
	s, until, err := parseSetSlot(c)
	event := func(a *cluster.Admin) error { return a.SetSlot(s) }
	if c.Origin == command.FromReplay && err == nil {
		h.obey(c, event)
		return nil
	}
	if c.Resumed != nil { // a blocked command gets back only the shards of its keys
		c.Tx.LockAll()
		defer c.Tx.Unlock()
	}
	switch importing, exporting := h.Cluster().Keys().Migrations(); {
	case h.Cluster().Myself().Primary != "":
		return command.ReplyError("ERR Please use SETSLOT only with masters.")
	case importing:
		return command.ReplyError("ERR Slot import in progress.")
	case exporting:
		return command.ReplyError("ERR Slot export in progress.")
	case err != nil:
		return err
	}
	s.HasKeys = h.Cluster().Keys().CountKeys(exec.WorkerOf(c), s.Slot) > 0
	h.Cluster().Step(func(m *cluster.Machine) { err = m.Admin.CheckSlot(s) })
	if err != nil {
		return err
	}
	if c.Resumed == nil {
		if acknowledged := h.tellReplicas(c); acknowledged != nil {
			return c.Block(command.Block{Until: until, Ready: acknowledged,
				Timeout: func(w *resp.Writer) { w.Error("NOREPLICAS Not enough good replicas to write.") }})
		}
	}
	return h.change(c, event)
}

// tellReplicas passes the command on. It returns nil if there is nothing to wait for.
func (h handlers) tellReplicas(c *command.Ctx) (acknowledged func() bool) {
	replication, w := h.Replication(), exec.WorkerOf(c)
	if replication.Listeners(bus.SetSlotSince) == 0 {
		return nil
	}
	if !c.MayBlock() {
		c.Outcome.Published = true // it goes out with its transaction
		return nil
	}
	words := []string{"CLUSTER"}
	for _, arg := range c.Argv[1:] {
		words = append(words, string(arg))
	}
	replication.Step(w, func(n *repl.Node) { n.Instruct(words...) })
	wrote := w.Engine().Feed.End()
	replication.RequestAcks(wrote)
	return func() bool { // a replica leaves at once if the shard gives away its last slot
		applied, _ := replication.Acked(wrote)
		return applied >= replication.Listeners(bus.SetSlotSince)
	}
}
