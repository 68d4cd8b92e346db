package quorumtool

import (
	"encoding/binary"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

// newDisk returns a member's dir /data with an empty snapshot, and one uncommitted entry with some effects.
func newDisk(t *testing.T, effects string) *vfs.Mem {
	const (
		emptyRDB    = "REDIS0009\xff\x00\x00\x00\x00\x00\x00\x00\x00"
		kindEffects = 1 // see entry.go in package quorum
		meta        = `{"Layout": "cluster-enabled no, databases 16",
			"Members": [{"Addr": {"Host": "a", "Port": 1, "LinkPort": 10001}, "ID": 7, "Voter": true}],
			"Shared": {"Settings": {"requirepass": ""}, "Users": {"64656661756c74": ""}}}`
	)
	disk := vfs.NewMem()
	log, err := wal.Open(wal.Options{FS: disk, Dir: "/data/quorum", SegmentSize: 1024})
	testkit.NoError(t, err)
	draft, err := log.NewDraft()
	testkit.NoError(t, err)
	_, _ = draft.Write([]byte(emptyRDB)) // Finish repeats the error
	staged, err := draft.Finish(wal.Snapshot{Index: 1, Term: 1, Meta: []byte(meta)})
	testkit.NoError(t, err)
	state := wal.State{Term: 1, Commit: 1}
	testkit.NoError(t, log.Restart(wal.Identity{Group: strings.Repeat("5a", 20), Member: 7}, state, staged))
	data := append(binary.LittleEndian.AppendUint64([]byte{kindEffects}, 0), effects...)
	entry := &pb.Entry{Index: new(uint64(2)), Term: new(uint64(1)), Data: data}
	testkit.NoError(t, log.Append([]wal.Batch{{State: state, Entries: []*pb.Entry{entry}}}))
	testkit.NoError(t, log.Close())
	return disk
}

const statusOK, statusDamaged, statusFailed = 0, 1, 2

func expectRun(t *testing.T, disk vfs.FS, args string, status int, part string) {
	t.Helper()
	var out strings.Builder
	env := &cmdline.Env{Out: report.New(&out, &out)}
	root := env.Command(cmdline.Help{Use: "quorum"}, nil)
	root.AddCommand(Commands(env, disk)...)
	got := env.Execute(root, strings.Fields(args))
	if got != status || !strings.Contains(out.String(), part) {
		t.Errorf("%s: want status %d and %q, got %d and:\n%s", args, status, part, got, &out)
	}
}

func TestExportEndsBeforeAWriteThatFails(t *testing.T) {
	const (
		sound   = "*3\r\n$3\r\nSET\r\n$5\r\nsound\r\n$1\r\nv\r\n"
		failing = "*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$1\r\nv\r\n" +
			"*2\r\n$4\r\nINCR\r\n$5\r\nsound\r\n*1\r\n$4\r\nEXEC\r\n"
	)
	disk := newDisk(t, sound+failing)
	expectRun(t, disk, "export /data /out.rdb", statusDamaged, "The write at offset 31 cannot be replayed")
	file, err := vfs.ReadFile(disk, "/out.rdb")
	testkit.NoError(t, err)
	if !strings.Contains(string(file), "sound") || strings.Contains(string(file), "half") {
		t.Errorf("the file is %q, want it to contain \"sound\" but not \"half\"", file)
	}
}

func TestArguments(t *testing.T) {
	for _, c := range []struct {
		args   string
		status int
		part   string
	}{
		{"check --help", statusOK, "Usage: quorum check"},
		{"check", statusFailed, "expected "},
		{"check /nowhere", statusFailed, "/nowhere"},
		{"check /", statusFailed, "holds no log"},
		{"check /data/quorum", statusOK, "entry 2 of term 1"},
		{"export /data", statusFailed, "expected "},
		{"move /data a:1", statusFailed, "OLD=NEW"},
		{"move /data a:1=b:1 a:1=c:1", statusFailed, "moved twice"},
		{"move /data a:1=b", statusFailed, "host:port"},
		{"reset /data", statusFailed, "expected "},
		{"reset /data nonsense", statusFailed, "is not a setting"},
		{"reset /data maxmemory --force", statusOK, "Reset"},
		{"reset /data REQUIREPASS", statusOK, "Reset in"},
	} {
		expectRun(t, newDisk(t, ""), c.args, c.status, c.part)
	}
}
