package clustercmd

import (
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/sys/logs"
)

// mayMigrate says why this node cannot take part in an atomic migration, if so.
func mayMigrate(v *topology.View) error {
	return asReply(migration.CheckReady(v))
}

// asReply adds the code ERR to an error of package migration. nil stays nil.
func asReply(err error) error {
	if err == nil {
		return nil
	}
	return errorf("%v", err)
}

// parseRanges reads pairs of slots up to the next word. Unless v is nil, they must all have the
// same owner in it.
func parseRanges(c *command.Ctx, a *command.Args, v *topology.View) (ranges migration.Ranges, owner *topology.Node) {
	for a.More() {
		if _, ok := num.ParseInt(c.Arg(len(c.Argv) - a.Left())); !ok {
			break
		}
		r := hashslot.SlotRange{First: a.Slot()}
		if !a.More() {
			a.Fail(errorf("No end slot for final slot range"))
		}
		r.Last = a.Slot()
		if r.First > r.Last {
			a.Fail(errorf("Start slot number %d is greater than end slot number %d.", r.First, r.Last))
		}
		for slot := r.First; v != nil && slot <= r.Last && a.Err() == nil; slot++ {
			switch n := v.Owner(slot); {
			case n == nil:
				a.Fail(errorf("Slot %d has no node served.", slot))
			case owner != nil && n != owner:
				a.Fail(errorf("Requested slots span multiple shards"))
			default:
				owner = n
			}
		}
		if i := slices.IndexFunc(ranges, func(p hashslot.SlotRange) bool { return p.First <= r.Last && r.First <= p.Last }); i >= 0 {
			a.Fail(errorf("Slot range %s overlaps with previous range %s.", migration.Ranges{r}, ranges[i:i+1]))
		}
		ranges = append(ranges, r)
	}
	if len(ranges) == 0 {
		a.Fail(errorf("No slot ranges specified"))
	}
	return ranges, owner
}

// parseTarget reads NODE id.
func parseTarget(a *command.Args, v *topology.View) string {
	if !a.Option("node") {
		a.Fail(command.ErrSyntax)
	}
	id := a.Next()
	switch n := v.Nodes[string(id)]; {
	case len(id) != migration.NameLength:
		a.Fail(errorf("Invalid node name: %s", command.Text(id)))
	case n == nil:
		a.Fail(errorf("Unknown node name: %s", command.Text(id)))
	case n == v.Myself:
		a.Fail(errorf("Target node can not be this node."))
	}
	return string(id)
}

// migrateSlots is CLUSTER MIGRATESLOTS SLOTSRANGE first last [first last ...] NODE id [SLOTSRANGE ...].
func migrateSlots(s *slots.Service, c *command.Ctx) error {
	type move struct {
		ranges migration.Ranges
		to     string
	}
	var moves []move
	a, v, busy, named := c.Args(2), s.View(), s.Moving(migration.Exported), new(hashslot.SlotSet)
	for a.Fail(mayMigrate(v)); a.More(); {
		if !a.Flag("slotsrange") && !a.Flag("slotsrange\x00") { // valkey-cli 9.1.0 sends the end of its C string too
			return command.ErrSyntax
		}
		ranges, owner := parseRanges(c, &a, v)
		set := ranges.Set()
		switch slot, taken := set.Intersect(busy).First(); {
		case owner != v.Myself:
			a.Fail(errorf("Slots are not served by this node."))
		case taken:
			a.Fail(errorf("I am already migrating slot %d.", slot))
		case set.Overlaps(named):
			a.Fail(errorf("Slot ranges in migrations overlap"))
		}
		moves, named = append(moves, move{ranges, parseTarget(&a, v)}), named.Union(set)
	}
	if a.Err() != nil {
		return a.Err()
	}
	s.Step(exec.WorkerOf(c), func(m *migration.Machine) {
		for _, mv := range slices.Backward(moves) { // GETSLOTMIGRATIONS lists the newest first
			m.Logf(logs.Notice, "Slot migration initiated through CLUSTER MIGRATESLOTS command: %s (user request from '%s')",
				m.Export(rng.Hex(migration.NameLength), mv.to, mv.ranges), exec.SessionOf(c).Brief())
		}
	})
	c.W.OK()
	return nil
}

// cancelMigrations is CLUSTER CANCELSLOTMIGRATIONS.
func cancelMigrations(s *slots.Service, c *command.Ctx) error {
	if s.Moving(migration.Exported).Empty() {
		return errorf("No migrations ongoing")
	}
	s.Step(exec.WorkerOf(c), (*migration.Machine).Cancel)
	c.W.OK()
	return nil
}

// listMigrations is CLUSTER GETSLOTMIGRATIONS.
func listMigrations(s *slots.Service, c *command.Ctx) error {
	jobs, now := s.Jobs()
	c.W.Array(len(jobs))
	for _, j := range slices.Backward(jobs) {
		writeJob(c, j, now)
	}
	return nil
}

func writeJob(c *command.Ctx, j *migration.Job, now time.Duration) {
	mark, fields := c.W.Mark(), 0
	text := func(name, value string) { fields++; c.W.BulkString(name); c.W.BulkString(value) }
	number := func(name string, value int64) { fields++; c.W.BulkString(name); c.W.Int(value) }
	unixTime := func(name string, at time.Duration) { number(name, (c.Now()-(now-at).Milliseconds())/1000) }
	text("name", j.Name)
	if j.Export {
		text("operation", "EXPORT")
	} else {
		text("operation", "IMPORT")
	}
	text("slot_ranges", j.Ranges.String())
	if j.Source != "" {
		text("target_node", j.Target)
		text("source_node", j.Source)
	}
	unixTime("create_time", j.Created)
	unixTime("last_update_time", j.Updated)
	unixTime("last_ack_time", j.Acked)
	text("state", string(j.State))
	text("message", j.Message)
	number("cow_size", 0) // nothing forks
	number("remaining_repl_size", j.Backlog)
	c.W.PatchMap(mark, fields)
}
