package migration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/sys/logs"
)

// node is a Host, and the Link of all its jobs. It has a number of keys in each slot.
type node struct {
	Stepper
	keys map[int]int
	sent []string
	last Restrictions
}

// viewOf returns the view of the node "me". Slot i belongs to owners[i], which is "me" or "other".
func viewOf(owners ...string) *topology.View {
	nodes := map[string]*topology.Node{"me": {ID: "me"}, "other": {ID: "other"}}
	for slot, id := range owners {
		nodes[id].Slots.Add(slot)
	}
	return topology.NewView(nodes["me"], nodes["me"], nodes["other"])
}

// newNode returns a node that has finished loading.
func newNode(v *topology.View, keys map[int]int) *node {
	n := &node{keys: keys}
	n.Machine.Logf = func(logs.Level, string, ...any) {}
	n.Machine.Conditions = Conditions{Timeout: time.Hour, MaxJobs: 10, DirtySlotTTL: 60}
	n.setView(v)
	n.setView(v)
	return n
}

func (n *node) step(event func(m *Machine)) { n.last = n.Step(n, event) }

func (n *node) setView(v *topology.View) { n.step(func(*Machine) { n.SetView(n, v) }) }

func (n *node) CountKeys(slot int) int            { return n.keys[slot] }
func (n *node) DeleteKeys(slot int)               { delete(n.keys, slot) }
func (n *node) MayDelete() bool                   { return true }
func (n *node) Dial(*Job) Link                    { return n }
func (n *node) Snapshot(*Job)                     {}
func (n *node) AwaitReplicas(ReplicaWait)         {}
func (n *node) Propagate([]string)                {}
func (n *node) Reserve(string, *hashslot.SlotSet) {}
func (n *node) Grant(string, *hashslot.SlotSet)   {}
func (n *node) Claim(*hashslot.SlotSet)           {}
func (n *node) EndMigration(*hashslot.SlotSet)    {}
func (n *node) Send(command []string)             { n.sent = append(n.sent, fmt.Sprint(command)) }
func (n *node) Observe(*Machine)                  {}
func (n *node) Close()                            {}

// expect checks which slots are hidden, and which the driver is told to delete.
func (n *node) expect(t *testing.T, hidden, toDelete []int) {
	t.Helper()
	var deletable []int
	for slot, ok := n.Dirty.NextToDelete(0); ok; slot, ok = n.Dirty.NextToDelete(slot + 1) {
		deletable = append(deletable, slot)
	}
	if got := slices.Collect(n.last.Hidden.All()); !slices.Equal(got, hidden) || !slices.Equal(deletable, toDelete) {
		t.Errorf("%v are hidden and %v to be deleted, want %v and %v", got, deletable, hidden, toDelete)
	}
}

func TestLoadedKeysOfOthersAreDirty(t *testing.T) {
	n := newNode(viewOf("me", "other", "other"), map[int]int{0: 1, 1: 1, 3: 1})
	n.expect(t, []int{1}, []int{1}) // 2 has no keys, and 3 no owner
	n.DeleteKeys(1)
	n.step((*Machine).Tick)
	if !n.Idle() {
		t.Error("an empty slot is still dirty")
	}
}

func TestUnsettledKeysStay(t *testing.T) {
	n := newNode(viewOf("me", "me"), map[int]int{0: 1, 1: 1})
	v := viewOf("me", "other")
	v.Unsettled.AddRange(0, 1)
	n.setView(v)
	n.expect(t, []int{1}, nil)
	if paused := slices.Collect(n.last.Paused.All()); !slices.Equal(paused, []int{0}) {
		t.Errorf("paused slots = %v, want [0]", paused)
	}
	n.setView(viewOf("me", "other"))
	n.expect(t, []int{1}, []int{1})
}

func TestDirtyKeysDoNotComeBack(t *testing.T) {
	for name, needAgain := range map[string]func(n *node){
		"as the owner": func(n *node) { n.setView(viewOf("me")) },
		"for an import": func(n *node) {
			n.step(func(*Machine) { n.Import(n, "job", "other", Ranges{{First: 0, Last: 0}}, n) })
		},
	} {
		n := newNode(viewOf("me"), map[int]int{0: 1})
		n.setView(viewOf("other"))
		needAgain(n)
		if n.keys[0] != 0 || n.Dirty.Condemned(0) {
			t.Errorf("%s: the slot has its old keys, or its new ones will be deleted", name)
		}
	}
}

// leftBehind returns a node that has lost slot 0 while it was migrating and still had a key.
func leftBehind() *node {
	v := viewOf("me")
	v.Migrating[0] = v.Nodes["other"]
	n := newNode(v, map[int]int{0: 1})
	n.setView(viewOf("other"))
	return n
}

func TestKeysLeftBehindAreRetained(t *testing.T) {
	n := leftBehind()
	n.Machine.Now = 59 * time.Second
	n.step((*Machine).Tick)
	n.expect(t, []int{0}, nil)
	n.Machine.Now = time.Minute
	n.step((*Machine).Tick)
	n.expect(t, []int{0}, []int{0})
}

func TestRetainedKeysCanBeSaved(t *testing.T) {
	n := leftBehind()
	v := viewOf("other")
	v.Importing[0] = v.Nodes["other"]
	n.setView(v)
	n.expect(t, nil, nil)
	if n.keys[0] != 1 {
		t.Errorf("slot 0 has %d keys, want 1", n.keys[0])
	}
}

func TestFailedImportEndsAfterItsKeys(t *testing.T) {
	n := newNode(viewOf("other"), map[int]int{})
	slots := Ranges{{First: 0, Last: 0}}
	var j *Job
	n.step(func(*Machine) { j = n.Import(n, "job", "other", slots, n) })
	n.keys[0] = 1
	n.step(func(m *Machine) { m.Disconnected(j) })
	n.expect(t, []int{0}, []int{0})
	if j.State != CleaningUp || j.Link() != nil || n.Machine.CheckImport("other", slots.Set()) == nil {
		t.Errorf("with keys left: state %s, want cleaning-up, no link and new imports refused", j.State)
	}

	n.DeleteKeys(0)
	n.step((*Machine).Tick)
	if err := n.Machine.CheckImport("other", slots.Set()); j.State != Failed || err != nil {
		t.Errorf("without keys: state %s, CheckImport = %v, want failed, nil", j.State, err)
	}
}

func TestSourceLogsIn(t *testing.T) {
	for reply, want := range map[string]State{"+OK": Establishing, "-WRONGPASS": Failed} {
		n := newNode(viewOf("me"), nil)
		n.Machine.Auth = []string{"user", "password"}
		var j *Job
		n.step(func(m *Machine) { j = m.Export("job", "other", Ranges{{First: 0, Last: 0}}) })
		n.step(func(m *Machine) { m.Connected(j) })
		if !slices.Equal(n.sent, []string{"[AUTH user password]"}) {
			t.Errorf("sent %v before the reply to AUTH, want only AUTH", n.sent)
		}
		n.step(func(m *Machine) { m.Replied(j, reply) })
		if j.State != want {
			t.Errorf("state after %s = %s, want %s", reply, j.State, want)
		}
	}
}

func TestReplicaWait(t *testing.T) {
	me := &topology.Node{ID: "me"}
	view := topology.NewView(me, me, &topology.Node{ID: "alive", Primary: me}, &topology.Node{ID: "dead", Primary: me})
	for _, c := range []struct {
		progress        Progress
		reserving, over bool
	}{
		{Progress{Online: 2, Acked: 1, Synced: true}, false, true}, // a dead replica is not awaited
		{Progress{Online: 0, Acked: 0, Synced: true}, false, true}, // a replica in a full sync is not awaited
		{Progress{Online: 2, Acked: 0, Synced: true}, false, false},
		{Progress{Online: 2, Acked: 2, Synced: false}, false, false},
		{Progress{Online: 2, Acked: 2, Synced: true}, true, false},
	} {
		wait := ReplicaWait{
			Job:       &Job{},
			view:      view,
			reachable: func(id string) bool { return id != "dead" },
			reserving: func(*hashslot.SlotSet) bool { return c.reserving },
		}
		if wait.Over(c.progress) != c.over {
			t.Errorf("Over(%+v) with reserving=%v = %v, want %v", c.progress, c.reserving, !c.over, c.over)
		}
	}
}
