package clustercmd

import (
	"cmp"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/repl"
)

// slotList selects one of CLUSTER ADDSLOTS, ADDSLOTSRANGE, DELSLOTS and DELSLOTSRANGE.
type slotList struct {
	add    bool // ADDSLOTS, or else DELSLOTS
	ranges bool // the variant with RANGE, whose arguments are pairs
}

// changeSlots returns the handler of CLUSTER ADDSLOTS slot [slot ...], CLUSTER ADDSLOTSRANGE first last [first last
// ...], or their DELSLOTS counterparts. The handler changes either all the slots or none.
func (h handlers) changeSlots(list slotList) command.Handler {
	return func(c *command.Ctx) error {
		if err := list.checkSyntax(c); err != nil {
			return err
		}
		return h.change(c, func(a *cluster.Admin) error {
			named, err := list.parse(c, a.Assigned())
			switch {
			case err != nil:
				return err
			case list.add:
				return a.AddSlots(named)
			}
			a.DeleteSlots(named)
			return nil
		})
	}
}

// checkSyntax finds the errors that Valkey reports before it looks at any slot.
func (l slotList) checkSyntax(c *command.Ctx) error {
	if l.ranges {
		if len(c.Argv)%2 != 0 {
			return errorf("wrong number of arguments for '%s' command", c.Spec.Name)
		}
		return nil
	}
	args := c.Args(2)
	for args.More() {
		args.Slot()
	}
	return args.Err()
}

// parse returns the slots that the command names. Slots to add must be unassigned, and slots to delete must be
// assigned.
func (l slotList) parse(c *command.Ctx, assigned *topology.SlotSet) (*topology.SlotSet, error) {
	named := new(topology.SlotSet)
	args := c.Args(2)
	for args.More() {
		first := args.Slot()
		last := first
		if l.ranges {
			last = args.Slot()
		}
		if args.Err() != nil {
			return nil, args.Err()
		}
		if first > last {
			return nil, errorf("start slot number %d is greater than end slot number %d", first, last)
		}

		for slot := first; slot <= last; slot++ {
			switch {
			case l.add && assigned.Has(slot):
				return nil, errorf("Slot %d is already busy", slot)
			case !l.add && !assigned.Has(slot):
				return nil, errorf("Slot %d is already unassigned", slot)
			case named.Has(slot):
				return nil, errorf("Slot %d specified multiple times", slot)
			}
			named.Add(slot)
		}
	}
	return named, nil
}

// flushSlots is CLUSTER FLUSHSLOTS.
func (h handlers) flushSlots(c *command.Ctx) error {
	return h.change(c, func(a *cluster.Admin) error { return a.FlushSlots(h.hasKeys(c)) })
}

const (
	defaultSetSlotTimeout = 2000 // milliseconds

	errSetSlotAction = command.ReplyError(
		"ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP")
)

var slotActions = []string{
	cluster.Stable:    "stable",
	cluster.Migrating: "migrating",
	cluster.Importing: "importing",
	cluster.Assign:    "node",
}

// parseSetSlot parses CLUSTER SETSLOT. until is the deadline for the replicas to acknowledge it, or 0 for no deadline.
func parseSetSlot(c *command.Ctx) (s cluster.SlotChange, until clock.UnixMilli, err error) {
	args := c.Args(2)
	s.Slot = args.Slot()
	if args.Err() != nil {
		return s, 0, args.Err()
	}

	action := slices.IndexFunc(slotActions, args.Flag)
	if action < 0 {
		return s, 0, errSetSlotAction
	}
	s.Action = cluster.SlotAction(action)
	if s.Action != cluster.Stable {
		if !args.More() {
			return s, 0, errSetSlotAction
		}
		s.Node = command.Text(args.Next())
	}

	until = c.Now().AddMillis(defaultSetSlotTimeout)
	for args.More() && err == nil {
		switch {
		case !args.Flag("timeout"):
			args.Next() // Valkey skips an unknown word
		case !args.More():
			err = command.ReplyError("ERR Missing timeout value")
		default:
			until, err = c.TimeoutMillis(args.Next())
		}
	}
	return s, until, err
}

// setSlot is CLUSTER SETSLOT slot (IMPORTING id | MIGRATING id | NODE id | STABLE) [TIMEOUT milliseconds].
//
// As in Valkey 8, the slot is changed on the replicas first. Otherwise a failover could promote a replica that knows
// nothing of the migration. The client blocks until the replicas acknowledge, and the command then runs again.
func (h handlers) setSlot(c *command.Ctx) error {
	s, until, parseErr := parseSetSlot(c)
	event := func(a *cluster.Admin) error { return a.SetSlot(s) }
	if c.Origin == command.FromReplay && parseErr == nil {
		h.applyFromPrimary(c, event)
		return nil
	}

	err := cmp.Or(h.maySetSlot(), parseErr)
	if err != nil {
		return err
	}
	s.HasKeys = h.Slots().CountKeys(exec.WorldOf(c), s.Slot) > 0
	h.Cluster().Step(func(m *cluster.Machine) { err = m.Admin.CheckSlot(s) })
	if err != nil {
		return err
	}

	if c.Resumed == nil {
		if acknowledged := h.tellReplicas(c); acknowledged != nil {
			return awaitReplicas(c, acknowledged, until)
		}
	}
	return h.change(c, event)
}

// awaitReplicas returns a Wait that reruns the command once the replicas have acknowledged it, or fails it at the
// deadline until. The Wait starts without an Until event, so its Then function makes the first check.
func awaitReplicas(c *command.Ctx, acknowledged func() bool, until clock.UnixMilli) *command.Wait {
	progress := &exec.EngineOf(c).Durability.Progress
	wait := &command.Wait{
		Reason: command.ForRemote, AllPartitions: true,
		Timeout: command.TimeoutError(until, "NOREPLICAS Not enough good replicas to write."),
	}
	wait.Then = func(c *command.Ctx) error {
		wait.Until = progress.Next()
		if !acknowledged() {
			return wait
		}
		return c.Spec.Run(c)
	}
	return wait
}

// maySetSlot returns why this node takes no CLUSTER SETSLOT at all right now, or nil.
func (h handlers) maySetSlot() error {
	switch {
	case h.Cluster().Myself().Primary != "":
		return errorf("Please use SETSLOT only with masters.")
	case !h.Slots().Moving(migration.Hidden).Empty():
		return errorf("Slot import in progress.")
	case !h.Slots().Moving(migration.Exported).Empty():
		return errorf("Slot export in progress.")
	}
	return nil
}

// tellReplicas forwards the command to the replicas. It returns a function that reports whether all have acknowledged
// it, or nil if there is nothing to wait for.
func (h handlers) tellReplicas(c *command.Ctx) (acknowledged func() bool) {
	replication := h.Replication()
	if replication.Listeners(bus.SetSlotSince) == 0 {
		return nil
	}
	if !c.MayBlock() {
		c.Outcome.Published = true // propagate the command as part of its transaction
		return nil
	}

	words := []string{"CLUSTER"}
	for _, arg := range c.Argv[1:] {
		words = append(words, string(arg))
	}
	w := exec.WorldOf(c)
	replication.Step(w, func(n *repl.Node) { n.Instruct(words...) })

	end := exec.EngineOf(c).Feed.End()
	replication.RequestAcks(end)
	return func() bool { // recount the replicas: they leave at once if the shard gives away its last slot
		applied, _ := replication.Acked(end)
		return applied >= replication.Listeners(bus.SetSlotSince)
	}
}
