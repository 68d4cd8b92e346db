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

// asReply turns an error from package migration into an ERR reply.
func asReply(err error) error { return errorf("%v", err) }

// parseRanges reads "first last" slot pairs up to the next non-numeric argument. Unless v is nil, all the slots must
// have the same owner in v.
func parseRanges(c *command.Ctx, a *command.Args, v *topology.View) (ranges migration.Ranges, owner *topology.Node) {
	for a.More() && nextIsNumber(c, a) {
		r := parseRange(a)
		if v != nil && a.Err() == nil {
			owner = commonOwner(a, v, r, owner)
		}
		overlaps := func(other hashslot.SlotRange) bool { return other.First <= r.Last && r.First <= other.Last }
		if i := slices.IndexFunc(ranges, overlaps); i >= 0 {
			a.Fail(errorf("Slot range %s overlaps with previous range %s.", migration.Ranges{r}, ranges[i:i+1]))
		}
		ranges = append(ranges, r)
	}
	if len(ranges) == 0 {
		a.Fail(errorf("No slot ranges specified"))
	}
	return ranges, owner
}

func nextIsNumber(c *command.Ctx, a *command.Args) bool {
	next := c.Arg(len(c.Argv) - a.Left())
	_, ok := num.ParseInt(next)
	return ok
}

func parseRange(a *command.Args) (r hashslot.SlotRange) {
	r.First = a.Slot()
	if !a.More() {
		a.Fail(errorf("No end slot for final slot range"))
	}
	r.Last = a.Slot()
	if r.First > r.Last {
		a.Fail(errorf("Start slot number %d is greater than end slot number %d.", r.First, r.Last))
	}
	return r
}

// commonOwner returns the node that owns all slots of r. It records an error in a if there is no such node, or if the
// node differs from a non-nil owner.
func commonOwner(a *command.Args, v *topology.View, r hashslot.SlotRange, owner *topology.Node) *topology.Node {
	for slot := r.First; slot <= r.Last && a.Err() == nil; slot++ {
		switch n := v.Owner(slot); {
		case n == nil:
			a.Fail(errorf("Slot %d has no node served.", slot))
		case owner != nil && n != owner:
			a.Fail(errorf("Requested slots span multiple shards"))
		default:
			owner = n
		}
	}
	return owner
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

// export is one group of arguments of CLUSTER MIGRATESLOTS.
type export struct {
	ranges migration.Ranges
	target string
}

func parseExports(s *slots.Service, c *command.Ctx) (exports []export, err error) {
	v := s.View()
	leaving := s.Moving(migration.Exported)
	named := new(hashslot.SlotSet)
	a := c.Args(2)
	for a.More() {
		// valkey-cli 9.1.0 includes the terminating NUL byte in the keyword.
		if !a.Flag("slotsrange") && !a.Flag("slotsrange\x00") {
			return nil, command.ErrSyntax
		}
		ranges, owner := parseRanges(c, &a, v)
		set := ranges.Set()
		busySlot, busy := set.Intersect(leaving).First()
		switch {
		case owner != v.Myself:
			a.Fail(errorf("Slots are not served by this node."))
		case busy:
			a.Fail(errorf("I am already migrating slot %d.", busySlot))
		case set.Overlaps(named):
			a.Fail(errorf("Slot ranges in migrations overlap"))
		}
		named = named.Union(set)
		exports = append(exports, export{ranges, parseTarget(&a, v)})
	}
	return exports, a.Err()
}

// migrateSlots is CLUSTER MIGRATESLOTS SLOTSRANGE first last [first last ...] NODE id [SLOTSRANGE ...].
// Its OK says only that the jobs have begun.
func migrateSlots(s *slots.Service, c *command.Ctx) error {
	if err := migration.CheckReady(s.View()); err != nil {
		return asReply(err)
	}
	exports, err := parseExports(s, c)
	if err != nil {
		return err
	}

	s.Step(exec.WorldOf(c), func(m *migration.Machine) {
		for _, x := range slices.Backward(exports) { // GETSLOTMIGRATIONS lists the newest first
			job := m.Export(rng.Hex(migration.NameLength), x.target, x.ranges)
			m.Logf(logs.Notice,
				"Slot migration initiated through CLUSTER MIGRATESLOTS command: %s (user request from '%s')",
				job, exec.SessionOf(c).Brief())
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
	s.Step(exec.WorldOf(c), (*migration.Machine).Cancel)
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

// writeJob writes the entry for j in CLUSTER GETSLOTMIGRATIONS. now is the current time on the clock of j's timestamps.
func writeJob(c *command.Ctx, j *migration.Job, now time.Duration) {
	unixSeconds := func(at time.Duration) int64 {
		age := now - at
		return time.UnixMilli(int64(c.Now().AddMillis(-age.Milliseconds()))).Unix()
	}
	operation := "IMPORT"
	if j.Export {
		operation = "EXPORT"
	}

	f := beginFields(c.W)
	f.key("name").BulkString(j.Name)
	f.key("operation").BulkString(operation)
	f.key("slot_ranges").BulkString(j.Ranges.String())
	if j.Source != "" {
		f.key("target_node").BulkString(j.Target)
		f.key("source_node").BulkString(j.Source)
	}
	f.key("create_time").Int(unixSeconds(j.Created))
	f.key("last_update_time").Int(unixSeconds(j.Updated))
	f.key("last_ack_time").Int(unixSeconds(j.Acked))
	f.key("state").BulkString(string(j.State))
	f.key("message").BulkString(j.Message)
	f.key("cow_size").Int(0) // Sigrun never forks
	f.key("remaining_repl_size").Int(j.Backlog)
	f.end()
}
