package cluster

import (
	"testing"

	"sigrun/internal/cluster/wire"
)

// The texts are Valkey's, except that it lets a replica add slots.
func TestRefusalsChangeNothing(t *testing.T) {
	const primary, replica = 0, 2 // node indexes in twoShards
	a, b, c, unknown := idOf(0), idOf(1), idOf(2), idOf(9)
	setSlot := func(slot int, action SlotAction, node string) func(*Admin) error {
		return func(x *Admin) error { return x.SetSlot(SlotChange{slot, action, node, true}) }
	}
	forget := func(id string) func(*Admin) error { return func(x *Admin) error { return x.Forget(id) } }
	replicate := func(id string) func(*Admin) error { return func(x *Admin) error { return x.Replicate(id, false) } }

	for _, test := range []struct {
		me      int
		command func(*Admin) error
		want    string
	}{
		{primary, forget(unknown), "Unknown node " + unknown},
		{primary, forget(a), "I tried hard but I can't forget myself..."},
		{replica, forget(a), "Can't forget my master!"},
		{primary, replicate(a), "Can't replicate myself"},
		{primary, replicate(c), "I can only replicate a master, not a replica."},
		{primary, replicate(b), "To set a master the node must be empty and without assigned slots."},
		{primary, setSlot(9000, Migrating, b), "I'm not the owner of hash slot 9000"},
		{primary, setSlot(1, Importing, b), "I'm already the owner of hash slot 1"},
		{primary, setSlot(1, Migrating, unknown), "I don't know about node " + unknown},
		{primary, setSlot(1, Migrating, c), "Target node is not a master"},
		{primary, setSlot(1, Assign, b),
			"Can't assign hashslot 1 to a different node while I still hold keys for this hash slot."},
		{primary, func(x *Admin) error { return x.Failover(Force) }, "You should send CLUSTER FAILOVER to a replica"},
		{primary, func(x *Admin) error { return x.FlushSlots(true) },
			"DB must be empty to perform CLUSTER FLUSHSLOTS."},
		{primary, func(x *Admin) error { return x.SetEpoch(5) },
			"The user can assign a config epoch only when the node does not know any other node."},
		{primary, func(x *Admin) error { return x.KillLinks(a, true, true) }, "Cannot free cluster link(s) to myself"},
		{replica, func(x *Admin) error { return x.AddSlots(noSlots) }, "Please use ADDSLOTS only with masters."},
	} {
		m := newRig(t, test.me).Machine
		before := m.Revisions()
		if err := test.command(&m.Admin); err != Error("ERR "+test.want) {
			t.Errorf("got %v, want %s", err, test.want)
		}
		if m.Revisions() != before {
			t.Errorf("%q has changed the table", test.want)
		}
	}
}

func TestReset(t *testing.T) {
	for _, hard := range []bool{false, true} {
		m := newRig(t, 2).Machine
		wasReplica, err := m.Admin.Reset(hard, true)
		if !wasReplica || err != nil || len(m.Members()) != 1 || m.Role().Primary != "" {
			t.Fatalf("Reset(hard=%v) = %v, %v, want true, nil and a lone primary; table:\n%s",
				hard, wasReplica, err, m.File().Format())
		}
		keepsID := m.Myself().ID == idOf(2)
		keepsEpoch := m.File().CurrentEpoch == 2
		if keepsID == hard || keepsEpoch == hard {
			t.Errorf("Reset(hard=%v): kept ID %v, kept epoch %v, want both %v", hard, keepsID, keepsEpoch, !hard)
		}
	}
}

func TestSummaryCountsFailures(t *testing.T) {
	m := newRig(t, 0).Machine
	m.c.byID[idOf(1)].flags |= wire.Failed
	m.c.byID[idOf(3)].flags |= wire.Suspected
	want := Summary{
		All:          Tally{Nodes: 4, Voters: 2, Slots: 16384},
		Failed:       Tally{Nodes: 1, Voters: 1, Slots: 8192},
		Suspected:    Tally{Nodes: 1},
		CurrentEpoch: 2,
		MyEpoch:      1,
	}
	if got := m.Summary(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for i, want := range []bool{true, false, true, false, false} {
		if m.Reachable(idOf(i)) != want {
			t.Errorf("node %d: want Reachable %v", i, want)
		}
	}
}
