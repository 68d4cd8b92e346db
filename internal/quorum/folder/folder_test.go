package folder

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

const testPath = "/data/quorum"

var testGroup = strings.Repeat("5a", 20)

func addr(host string) quorum.Addr { return quorum.Addr{Host: host, Port: 1, LinkPort: 10001} }

func toJSON(v any) []byte {
	text, _ := json.Marshal(v)
	return text
}

// The entries are in the format of entry.go in package quorum.

func effects(term, offset uint64, text string, whole bool) *pb.Entry {
	kind := map[bool]byte{true: 1, false: 2}[whole]
	return &pb.Entry{Term: &term, Data: append(binary.LittleEndian.AppendUint64([]byte{kind}, offset), text...)}
}

func change(c editable) *pb.Entry {
	return &pb.Entry{Term: new(uint64(1)), Data: append([]byte{3}, toJSON(c)...)}
}

// newDisk returns the folder of member a in the group a, b, c. Its snapshot is at offset 2.
func newDisk(t *testing.T, entries ...*pb.Entry) *vfs.Mem {
	disk := vfs.NewMem()
	log, err := wal.Open(wal.Options{FS: disk, Dir: testPath, SegmentSize: 1024})
	testkit.NoError(t, err)
	draft, err := log.NewDraft()
	testkit.NoError(t, err)
	staged, err := draft.Finish(wal.Snapshot{Index: 1, Term: 1, Offset: 2, Meta: toJSON(map[string]any{
		"Members": []quorum.Member{{Addr: addr("a"), ID: 1<<62 + 1}, {Addr: addr("b")}, {Addr: addr("c")}},
		"Shared":  quorum.Shared{Settings: map[string][]byte{"old": {1}, "other": {2}}},
		"End":     0,
	})})
	testkit.NoError(t, err)
	testkit.NoError(t, log.Restart(wal.Identity{Group: testGroup, Member: 1<<62 + 1}, wal.State{Term: 2}, staged))
	for i, e := range entries {
		e.Index = new(uint64(i + 2))
	}
	testkit.NoError(t, log.Append([]wal.Batch{{State: wal.State{Term: 2, Commit: 2}, Entries: entries}}))
	testkit.NoError(t, log.Close())
	return disk
}

func open(t *testing.T, disk vfs.FS) *Folder {
	t.Helper()
	f, err := Open(disk, testPath)
	testkit.NoError(t, err)
	return f
}

// move applies Folder.Move to pairs of old and new hosts, and returns the resulting folder, already closed.
func move(t *testing.T, disk vfs.FS, hosts ...string) (*Folder, error) {
	t.Helper()
	moves := map[quorum.Addr]quorum.Addr{}
	for pair := range slices.Chunk(hosts, 2) {
		moves[addr(pair[0])] = addr(pair[1])
	}
	f := open(t, disk)
	err := f.Move(moves)
	f.Close()
	f = open(t, disk)
	f.Close()
	return f, err
}

func hosts(f *Folder) (all string) {
	for _, m := range f.Meta.Members {
		all += m.Addr.Host
	}
	return all
}

func TestEffectsAreWholeUnitsAfterTheCut(t *testing.T) {
	f := open(t, newDisk(t,
		effects(1, 0, "abc", true), effects(1, 3, "d", false), effects(1, 4, "e", true), effects(1, 5, "void", false),
		effects(2, 5, "fg", true), effects(2, 7, "unfinished", false)))
	if want := (Place{7, 2, 7}); f.Last != want || f.Committed != (Place{2, 1, 3}) {
		t.Errorf("Last = %v, Committed = %v, want %v and {2 1 3}", f.Last, f.Committed, want)
	}
	for end, want := range map[uint64]string{7: "c de fg", 6: "c de f", 2: ""} {
		var got []string
		testkit.NoError(t, f.EachEffect(end, func(_ uint64, units []byte) error {
			got = append(got, string(units))
			return nil
		}))
		if strings.Join(got, " ") != want {
			t.Errorf("up to %d: got %q, want %q", end, got, want)
		}
	}
}

func TestMove(t *testing.T) {
	for _, c := range []struct{ moves, want, complaint string }{
		{"a x b y c z", "xyz", ""},
		{"a b b c c a", "bca", ""},
		{"a b b x", "bxc", ""},
		{"a former", "formerbc", ""},
		{"a b b former", "bformerc", ""},
		{"x a", "abc", ErrDone.Error()},
		{"a x y z", "abc", "y:1 is not among the members"},
		{"a b", "abc", "listed twice"},
	} {
		disk := newDisk(t,
			change(editable{Put: &quorum.Member{Addr: addr("former")}}), change(editable{Remove: new(addr("former"))}),
			change(editable{Put: &quorum.Member{Addr: addr("b"), ID: 7}}))
		f, err := move(t, disk, strings.Fields(c.moves)...)
		if (err == nil) != (c.complaint == "") || err != nil && !strings.Contains(err.Error(), c.complaint) {
			t.Errorf("moves %s: error = %v, want %q", c.moves, err, c.complaint)
		}
		renamed := f.Identity().Group != testGroup
		keepsIDs := f.Meta.Members[0].ID == 1<<62+1 && f.Meta.Members[1].ID == 7
		if hosts(f) != c.want || !keepsIDs || renamed != (err == nil) {
			t.Errorf("%s: group %s has %v, want hosts %v, the same IDs, and renamed = %v",
				c.moves, f.Identity().Group, f.Meta.Members, c.want, err == nil)
		}
	}
}

func TestNameDependsOnTheResultOfTheMoves(t *testing.T) {
	nameAfter := func(steps ...string) (name string) {
		disk := newDisk(t)
		for _, step := range steps {
			f, err := move(t, disk, strings.Fields(step)...)
			testkit.NoError(t, err)
			name = f.Identity().Group
		}
		return name
	}
	if nameAfter("a x", "x a") != testGroup {
		t.Error("a move back does not restore the name")
	}
	if nameAfter("a x b y") != nameAfter("b y", "a typo", "typo x") {
		t.Error("the same addresses have different names")
	}
	if nameAfter("a x b y") == nameAfter("a y b x") {
		t.Error("different addresses have the same name")
	}
}

func TestResetGivesTheSameGroupHoweverLongTheLogIs(t *testing.T) {
	shared := &quorum.Shared{
		Settings: map[string][]byte{"new": {3}}, Users: map[string][]byte{"61": []byte("on"), "62": nil},
	}
	ahead, behind := newDisk(t, change(editable{Shared: shared})), newDisk(t)
	settings, users := []string{"old", "new"}, []string{"a"}
	testkit.NoError(t, open(t, ahead).Reset(settings, users, false))
	f := open(t, behind)
	if err := f.Reset(settings, users, false); !errors.Is(err, ErrNotShared) {
		t.Errorf("Reset without force = %v, want ErrNotShared", err)
	}
	testkit.NoError(t, f.Reset(settings, users, true))

	f = open(t, ahead)
	if name := f.Identity().Group; name == testGroup || name != open(t, behind).Identity().Group {
		t.Errorf("group name = %s, want a new name that both folders share", name)
	}
	if !slices.Equal(f.SharedSettings(), []string{"other"}) || !slices.Equal(f.SharedUsers(), []string{"b"}) {
		t.Errorf("Shared = %+v, want only the setting other and the user b", f.Meta.Shared)
	}
}
