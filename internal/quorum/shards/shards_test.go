package shards

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// test/sim/quorum proves the protocol. These tests cover the arithmetic, and the input from other servers.

func membershipOf(name string) Membership {
	addr := quorum.Addr{Host: name, Port: 6379, LinkPort: 16379}
	return Membership{Group: name, Term: 1, Leader: addr, Members: []Member{{Addr: addr}}}
}

func newMachine(name string, record *Record) *Machine {
	m := New(Config{
		Timeout: time.Second, MoveSize: func() int64 { return 64 << 20 }, HasKeys: func(*SlotSet) bool { return false },
		NewName: func() string { return "cluster" }, Logf: func(logs.Level, string, ...any) {},
	}, record, 0)
	m.At(Conditions{Self: Self{Membership: membershipOf(name)}, Stored: true, Committed: record})
	return m
}

func TestSpreadIsEvenAndMovesTheLeast(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m, staying := new(Map), 0
		for i := range rapid.IntRange(1, MaxShards).Draw(t, "shards") {
			state := Active
			if i > 0 && rapid.Bool().Draw(t, "drains") {
				state = Draining
			} else {
				staying++
			}
			m.add(new(membershipOf(fmt.Sprint(i))), state)
		}
		for first := 0; first < hashslot.Slots; {
			last := min(first+rapid.IntRange(0, 5000).Draw(t, "size"), hashslot.Slots-1)
			m.Shards[rapid.IntRange(0, len(m.Shards)-1).Draw(t, "owner")].Slots.AddRange(first, last)
			first = last + 1
		}
		m.spread()
		var all SlotSet
		for _, s := range m.Shards {
			extra := s.Goal.Len() - hashslot.Slots/staying
			isEven := s.State == Draining && s.Goal.Empty() || s.State == Active && (extra == 0 || extra == 1)
			givesAndTakes := !s.Goal.Without(&s.Slots).Empty() && !s.Slots.Without(&s.Goal).Empty()
			if !isEven || givesAndTakes || all.Overlaps(&s.Goal) {
				t.Fatalf("%s shard %d goes from %s to %s, want an even, disjoint share with minimal moves",
					s.State, s.ID, s.Slots.Text(), s.Goal.Text())
			}
			all = *all.Union(&s.Goal)
		}
		if all.Len() != hashslot.Slots {
			t.Fatalf("the goals have %d slots, want %d", all.Len(), hashslot.Slots)
		}
	})
}

// coordinatorOfTwo returns a coordinator with so many bytes of data, which has just opened its first move.
func coordinatorOfTwo(t testing.TB, size int64) (coordinator, other *Machine) {
	coordinator, other = newMachine("first", new(Record)), newMachine("other", new(Record))
	coordinator.at.Self.Bytes = size
	if err := coordinator.Add([]*Status{NewStatus(other.record, other.at.Self, 0, nil)}); err != nil {
		t.Fatal(err)
	}
	other.Heard(NewStatus(coordinator.Advance(), coordinator.at.Self, 0, nil))
	coordinator.Heard(NewStatus(other.Advance(), other.at.Self, 0, nil))
	coordinator.Advance()
	return coordinator, other
}

func TestMovesTakeTheirSizeAndHalveAfterAFailure(t *testing.T) {
	coordinator, _ := coordinatorOfTwo(t, 16<<30) // a megabyte in each slot
	for _, want := range []int{64, 32, 16, 8, 4, 2, 1, 1} {
		move := coordinator.Exporting()
		if move == nil || move.Slots.Len() != want {
			t.Fatalf("the move is %v, want one of %d slots", move, want)
		}
		coordinator.ExportFailed(move.Number, "no reason")
		coordinator.Advance()
		if coordinator.Exporting() != nil {
			t.Fatal("the next move opens without a pause")
		}
		coordinator.at.Now += maxRetryPause
		coordinator.Advance()
	}
}

func TestLastCopyOutlastsALostTarget(t *testing.T) {
	for name, keepsCopy := range map[string]bool{"recovered before its import": false, "recovered when ready": true} {
		t.Run(name, func(t *testing.T) {
			coordinator, target := coordinatorOfTwo(t, 1<<20)
			move := *coordinator.Exporting()
			target.Heard(NewStatus(coordinator.record, coordinator.at.Self, 1, nil))
			survivor := target.Advance()
			if err := errors.Join(target.BeginImport(&move), target.EndImport(move.Number)); err != nil {
				t.Fatal(err)
			}
			if keepsCopy {
				survivor = target.Advance()
			}
			coordinator.CaughtUp(move.Number)
			coordinator.TargetReady(move.Number, false)

			target = newMachine("other", survivor.AfterRecovery())
			target.at.Self.Group = "recovered"
			for seq := range uint64(3) {
				_ = coordinator.Replied(2, NewStatus(target.Advance(), target.at.Self, seq, nil))
				target.Heard(NewStatus(coordinator.Advance(), coordinator.at.Self, 2+seq, nil))
			}
			atCoordinator := coordinator.record.Served().Overlaps(&move.Slots)
			atTarget := target.Advance().Served().Overlaps(&move.Slots)
			if atCoordinator == keepsCopy || atTarget != keepsCopy {
				t.Errorf("source serves the slots: %v, target: %v, want %v, %v",
					atCoordinator, atTarget, !keepsCopy, keepsCopy)
			}
		})
	}
}

func TestEmptyCoordinatorBeginsWithTheNewestMap(t *testing.T) {
	old, other := coordinatorOfTwo(t, 1<<20)
	empty := newMachine("first", new(Record))
	empty.at.Self.Group = "new"
	missedItsRemoval := *other.record
	other.Heard(NewStatus(old.record, old.at.Self, 1, nil))
	for _, caller := range []*Record{other.Advance(), &missedItsRemoval} {
		s := NewStatus(caller, other.at.Self, 0, nil)
		s.To = new(caller.Contact(caller.Map.Shard(Coordinator)))
		empty.Heard(s)
	}
	if err := empty.Replace(); err != nil || empty.record.Map.version() != old.record.Map.Version {
		t.Errorf("Replace = %v with map version %d, want nil and %d",
			err, empty.record.Map.version(), old.record.Map.Version)
	}
}

func TestRecoveredCoordinatorDoesNotWaitForAnUncommittedID(t *testing.T) {
	for _, group := range []string{"other", "other, recovered"} {
		old, other := coordinatorOfTwo(t, 1<<20)
		other.at.Self.Group = group
		old.changeShard(2, func(s *Shard) { s.ID, s.Group = 3, group }) // removed and added again, but never committed
		coordinator := newMachine("first", old.record.AfterRecovery())
		coordinator.at.Self.Group = "recovered"
		for seq := range uint64(2) {
			status := NewStatus(coordinator.Advance(), coordinator.at.Self, seq, nil)
			_ = other.Replied(Coordinator, status)
			coordinator.Heard(NewStatus(other.Advance(), other.at.Self, seq, status))
		}
		if unheard := coordinator.Unheard(); len(unheard) > 0 {
			t.Errorf("group %q: Unheard = %v, want none", group, unheard)
		}
	}
}

func TestRecoveredCoordinatorKeepsAMoveThatNoOtherMapShows(t *testing.T) {
	for _, changesDuringMove := range []int{0, 1} {
		old, other := coordinatorOfTwo(t, 1<<20)
		for range changesDuringMove {
			old.changeMap(func(*Map) {})
		}
		other.Heard(NewStatus(old.record, old.at.Self, 1, nil))
		old.completeMove(old.Exporting())
		moved := old.record.Map.Shards[1].Slots
		coordinator := newMachine("first", old.record.AfterRecovery())
		coordinator.at.Self.Group = "recovered"
		status := NewStatus(coordinator.Advance(), coordinator.at.Self, 0, nil)
		_ = other.Replied(Coordinator, status)
		coordinator.Heard(NewStatus(other.Advance(), other.at.Self, 0, status))
		if got := coordinator.Advance().Map; got.Version < versionGap || got.Shards[1].Slots != moved {
			t.Errorf("after %d changes the map is %s, want a recovered map with the completed move",
				changesDuringMove, encode(got))
		}
	}
}

func TestRecoveredCoordinatorAsksAShardUntilItsRemovalIsCommitted(t *testing.T) {
	coordinator, _ := coordinatorOfTwo(t, 1<<20)
	coordinator.ExportFailed(coordinator.Exporting().Number, "no reason")
	coordinator.changeShard(2, func(s *Shard) { s.State, s.Goal = Draining, SlotSet{} })
	for _, want := range []int{1, 0} {
		record := coordinator.Advance()
		unheard := newMachine("first", record.AfterRecovery()).Unheard()
		if record.Map.Shard(2) != nil || len(unheard) != want {
			t.Errorf("Unheard = %v after recovering %s, want %d shards, and shard 2 out of the map",
				unheard, record.Encode(), want)
		}
		coordinator.at.Committed = record
	}
}

func TestForgottenShardKeepsItsKeys(t *testing.T) {
	coordinator, _ := coordinatorOfTwo(t, 1<<20)
	before := coordinator.record.Map
	forgotten := newMachine("other",
		&Record{Shard: 2, Slots: before.Shards[1].Goal, Map: before, CoordinatorGroup: "first"})
	coordinator.changeMap(func(next *Map) { next.Shards, next.Move = next.Shards[:1], Move{} })
	forgotten.Heard(NewStatus(coordinator.record, coordinator.at.Self, 1, nil))
	if r := forgotten.Advance(); !r.Served().Empty() || *r.Kept() != before.Shards[1].Goal {
		t.Errorf("Served = %s, Kept = %s, want none served and its former slots kept",
			r.Served().Text(), r.Kept().Text())
	}
}

// A deposed leader may hear of its shard's removal without having seen the release.
func TestRecoveredGroupOutsideTheMapKeepsNoKeys(t *testing.T) {
	coordinator, _ := coordinatorOfTwo(t, 1<<20)
	before := coordinator.record.Map
	record := &Record{Shard: 2, Slots: before.Shards[1].Goal, Map: before, CoordinatorGroup: "first"}
	coordinator.changeMap(func(next *Map) { next.Shards, next.Move = next.Shards[:1], Move{} })
	hear := func(r *Record) *Record {
		m := newMachine("other", r)
		m.Heard(NewStatus(coordinator.record, coordinator.at.Self, 1, nil))
		return m.Advance()
	}
	for _, r := range []*Record{hear(record.AfterRecovery()), hear(record).AfterRecovery()} {
		if !r.Kept().Empty() {
			t.Errorf("Kept = %s for the record %s, want no slots", r.Kept().Text(), r.Encode())
		}
	}
}

func TestRefusedRequestsChangeNothing(t *testing.T) {
	coordinator, other := coordinatorOfTwo(t, 1<<30)
	joiner := func(edit func(s *Status)) func() error {
		s := NewStatus(new(Record), Self{Membership: membershipOf("third")}, 0, nil)
		edit(s)
		return func() error { return coordinator.Add([]*Status{s}) }
	}
	for part, request := range map[string]func() error{
		"it has data":               joiner(func(s *Status) { s.HasKeys = true }),
		"created as a single group": joiner(func(s *Status) { s.Standalone = true }),
		"Raise maxmemory":           joiner(func(s *Status) { s.Capacity = 1 << 20 }),
		"run QUORUM RECOVER": joiner(func(s *Status) {
			s.Members = append(s.Members, other.at.Self.Members...)
		}),
		"has lost its coordinator": joiner(func(s *Status) {
			s.Shard, s.Cluster, s.Map = 2, "earlier", coordinator.record.Map
		}),
		"not the cluster's coordinator": func() error { return other.Pause(time.Second) },
		"no cluster expects":            coordinator.Replace,
		"is leaving":                    func() error { return coordinator.Assign([]Assignment{{To: 9}}) },
	} {
		before := coordinator.record
		if err := request(); err == nil || !strings.Contains(err.Error(), part) || coordinator.Advance() != before {
			t.Errorf("got %v and the record %s, want an error with %q", err, coordinator.record.Encode(), part)
		}
	}
}

func TestClusterHasAtMost64Shards(t *testing.T) {
	var groups []*Status
	for i := range MaxShards {
		groups = append(groups, NewStatus(new(Record), Self{Membership: membershipOf(fmt.Sprint(i))}, 0, nil))
	}
	coordinator := newMachine("first", new(Record))
	if err := coordinator.Add(groups); err == nil || coordinator.record.Map != nil {
		t.Errorf("Add beyond MaxShards = %v, want an error and no map", err)
	}
	if err := coordinator.Add(groups[1:]); err != nil {
		t.Error(err)
	}
}

// A record has to come back from the log as it was written, and routing must cope with any that decodes.
func FuzzRecord(f *testing.F) {
	coordinator, other := coordinatorOfTwo(f, 0)
	f.Add(coordinator.record.Encode())
	f.Add(other.record.Encode())
	f.Add([]byte(`{"Shard":2}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		record, err := DecodeRecord(text)
		if err != nil {
			return
		}
		again, err := DecodeRecord(record.Encode())
		if err != nil || !bytes.Equal(again.Encode(), record.Encode()) {
			t.Fatalf("DecodeRecord(%s) = %v, %v, want the same record", record.Encode(), again, err)
		}
		record.Kept()
		for _, s := range record.Others() {
			record.SlotsOf(s)
			record.Contact(s)
		}
	})
}
