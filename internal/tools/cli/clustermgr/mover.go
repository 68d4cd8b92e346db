package clustermgr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
)

// mover moves slots and keys between two servers. If it is interrupted, at most one slot stays
// open. Clients can still reach its keys, and fix finishes the move.
type mover struct {
	*cluster
	source, target *node
	quiet          bool // print only a "#" for each slot
}

// progress prints without a newline, unless the mover is quiet.
func (m *mover) progress(format string, args ...any) {
	if !m.quiet {
		m.write(plain, fmt.Sprintf(format, args...))
	}
}

// move moves slots from the source to the target, atomically or one by one as the options say.
func (m *mover) move(slots *hashslot.SlotSet) error {
	// All nodes must know the target, and the target must know the latest epoch.
	if err := m.awaitGossip(); err != nil {
		return err
	}
	if m.options.Atomic {
		return m.moveAtomically(slots)
	}
	for slot := range slots.All() {
		if err := m.moveSlot(slot); err != nil {
			return err
		}
		m.write(plain, "#")
	}
	return nil
}

// moveAtomically starts an atomic slot migration, and waits for its end.
func (m *mover) moveAtomically(slots *hashslot.SlotSet) error {
	ranges := spaced(slots)
	m.progress("Moving slot range %s from %s to %s via atomic slot migration", ranges, m.source, m.target)
	bounds := strings.ReplaceAll(ranges, "-", " ")
	if err := m.source.clusterDo("MIGRATESLOTS SLOTSRANGE %s NODE %s", bounds, m.target.ID); err != nil {
		return err
	}

	isOurs := func(job client.Reply) bool {
		return job.Field("slot_ranges").Text == ranges && job.Field("operation").Text == "EXPORT"
	}
	const pollsPerDot = 10
	for polls := 0; ; polls++ {
		if polls%pollsPerDot == 0 {
			m.progress(".")
		}
		jobs, err := m.source.do("CLUSTER", "GETSLOTMIGRATIONS") // the newest first
		if err != nil {
			return err
		}
		job := jobs.At(slices.IndexFunc(jobs.Elems, isOurs))
		switch state := job.Field("state").Text; state {
		case "success":
			m.write(plain, strings.Repeat("#", slots.Len()))
			return nil
		case "failed", "cancelled", "":
			reason := cmp.Or(job.Field("message").Text, state, "the source no longer lists it")
			return failf("Atomic slot migration failed: %s", reason)
		}
		clock.Sleep(pollInterval)
	}
}

// moveSlot moves one slot key by key. The target hears of each step first, so that it is
// ready for the clients that the source redirects.
func (m *mover) moveSlot(slot int) error {
	if err := m.target.clusterDo("SETSLOT %d IMPORTING %s", slot, m.source.ID); err != nil {
		return err
	}
	if err := m.source.clusterDo("SETSLOT %d MIGRATING %s", slot, m.target.ID); err != nil {
		return err
	}
	if err := m.moveKeys(slot); err != nil {
		return err
	}

	if err := m.target.clusterDo("SETSLOT %d NODE %s", slot, m.target.ID); err != nil {
		return err
	}
	bystanders := except(m.primaries(), m.source, m.target)
	for _, n := range slices.Concat([]*node{m.source}, bystanders) {
		// A node that has given away its last slot may already be a replica, which refuses SETSLOT.
		err := n.clusterDo("SETSLOT %d NODE %s", slot, m.target.ID)
		if err != nil && !n.hasBecomeReplica() {
			return err
		}
	}
	return nil
}

// moveKeys empties an open slot at the source.
func (m *mover) moveKeys(slot int) error {
	m.progress("Moving slot %d from %s to %s", slot, m.source, m.target)
	defer m.progress("\n")

	nextBatch := []string{"CLUSTER", "GETKEYSINSLOT", strconv.Itoa(slot), strconv.Itoa(m.options.Pipeline)}
	return m.source.eachDatabase(func() error {
		for {
			keys, err := m.source.do(nextBatch...)
			if err != nil || len(keys.Elems) == 0 {
				return err
			}
			if err := m.moveBatch(keys.Texts()); err != nil {
				return err
			}
			m.progress("%s", strings.Repeat(".", len(keys.Elems)))
		}
	})
}

// moveBatch migrates keys. It waits out a cluster that is down, and replaces keys on the target only where that loses
// nothing, or the options ask for it.
func (m *mover) moveBatch(keys []string) error {
	err := m.migrate(keys)
	if strings.Contains(refusal(err), "CLUSTERDOWN") {
		if err = awaitService(m.source, m.target); err == nil {
			err = m.migrate(keys)
		}
	}

	if !strings.Contains(refusal(err), "BUSYKEY") {
		return err
	}
	m.say(warning, "\n*** Target key exists")
	if !m.options.Replace {
		if err := m.requireEqual(keys); err != nil {
			return err
		}
	}
	m.say(warning, "*** Replacing target keys...")
	return m.migrate(keys, "REPLACE")
}

// migrate sends the source one MIGRATE for keys of its selected database.
func (m *mover) migrate(keys []string, flags ...string) error {
	// Prefer the source's view of the target. Our address for it may be one that only we can use, such as 127.0.0.1.
	seen, _ := m.source.viewOf(m.target)
	host := cmp.Or(seen.Address.IP, m.target.host)
	port := strconv.Itoa(cmp.Or(seen.Address.Port, m.target.port))

	command := []string{"MIGRATE", host, port, "", strconv.Itoa(m.source.db), strconv.Itoa(m.options.Timeout)}
	if e := m.session.Endpoint; e.User != "" {
		command = append(command, "AUTH2", e.User, e.Password)
	} else if e.Password != "" {
		command = append(command, "AUTH", e.Password)
	}
	_, err := m.source.do(slices.Concat(command, flags, []string{"KEYS"}, keys)...)
	return err
}

// requireEqual fails if both servers have one of the keys, with different values.
func (m *mover) requireEqual(keys []string) error {
	const advice = "With --cluster-replace, the source's values overwrite the target's."
	m.say(warning, "*** Checking key values on both nodes...")
	var digests [2]client.Reply
	for i, n := range []*node{m.source, m.target} {
		var err error
		if digests[i], err = n.digests(m.source.db, keys); err != nil {
			return failf("*** Value check failed!\n%w\n%s", err, advice)
		}
	}

	exists := func(digest string) bool { return strings.Trim(digest, "0") != "" }
	var lines []string
	for i, key := range keys {
		onSource, onTarget := digests[0].At(i).Text, digests[1].At(i).Text
		if exists(onSource) && exists(onTarget) && onSource != onTarget {
			lines = append(lines, "    - "+key+"\n")
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return failf("*** Found %d key(s) in both source node and target node having different values.\n"+
		"    Source node: %s\n    Target node: %s\n    Keys(s):\n%s%s",
		len(lines), m.source, m.target, strings.Join(lines, ""), advice)
}
