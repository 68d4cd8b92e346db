package audit_test

import (
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/audit"
	"sigrun/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// lines parses each line of the audit file as a JSON object.
func lines(t *testing.T, fs vfs.FS) (all []map[string]any) {
	t.Helper()
	b, err := vfs.ReadFile(fs, "/audit")
	testkit.NoError(t, err)
	for line := range strings.SplitSeq(strings.TrimSuffix(string(b), "\n"), "\n") {
		var m map[string]any
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		all = append(all, m)
	}
	return all
}

func TestLines(t *testing.T) {
	fs := vfs.NewMem()
	l, err := audit.Open(fs, "/audit", 1<<20)
	testkit.NoError(t, err)
	keys := make([][]byte, 20)
	for i := range keys {
		keys[i] = []byte(strings.Repeat("k", 200))
	}
	l.Add(&audit.Event{
		Time: 1_700_000_000_000_001, Kind: "denied", Result: "NOPERM", User: "a\"b\\\n\x00\xff\u00e9", As: "x",
		Client: 7, Addr: "1.2.3.4:5", Name: "n", DB: 3, Cmd: "config|set", Keys: keys, Args: [][]byte{[]byte("v")},
	})
	l.Close()
	l.Close()
	l.Add(&audit.Event{}) // too late, and dropped
	m := lines(t, fs)[0]
	if m["time"] != "2023-11-14T22:13:20.000001Z" || m["user"] != "a\"b\\\n\x00\u00ff\u00e9" || m["client"] != 7.0 ||
		m["db"] != 3.0 || m["more_keys"] != 4.0 {
		t.Errorf("line = %v, want the event's time and user, client 7, db 3, more_keys 4", m)
	}
	if first := m["keys"].([]any)[0].(string); first != strings.Repeat("k", 128)+"..." {
		t.Errorf("long key = %q, want its first 128 bytes and an ellipsis", first)
	}
	if w, d := l.Counts(); w != 1 || d != 1 {
		t.Errorf("%d written, %d dropped, want 1, 1", w, d)
	}
}

// TestFullDisk: while the disk is full events are dropped and counted; afterwards the
// file says how many, and each of its lines is whole.
func TestFullDisk(t *testing.T) {
	var full atomic.Bool
	mem := vfs.NewMem()
	fs := vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if full.Load() && op.Kind == vfs.OpWrite {
			f.Err, f.Short = errors.New("no space left"), 5
		}
		return f
	})
	l, err := audit.Open(fs, "/audit", 1<<20)
	testkit.NoError(t, err)
	event := &audit.Event{Kind: "write", Cmd: "set"}
	settled := func(n int64) {
		testkit.Eventually(t, "the writer to have settled", func() bool { w, d := l.Counts(); return w+d == n })
	}
	l.Add(event)
	settled(1)
	full.Store(true)
	for range 10 {
		l.Add(event)
	}
	settled(11)
	full.Store(false)
	l.Add(event)
	settled(12)
	l.Close()
	b, err := vfs.ReadFile(mem, "/audit")
	testkit.NoError(t, err)
	if !strings.Contains(string(b), `{"event":"dropped","lines":10}`) ||
		strings.Count(string(b), `"cmd":"set"}`+"\n") != 2 {
		t.Errorf("file = %q, want 2 complete events and a report of 10 dropped lines", b)
	}
}

// A stalled disk does not block Add.
func TestBounded(t *testing.T) {
	stand := make(chan struct{})
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpWrite {
			<-stand
		}
		return f
	})
	l, err := audit.Open(fs, "/audit", 64<<10)
	testkit.NoError(t, err)
	for range 100_000 {
		l.Add(&audit.Event{Kind: "write", Cmd: "set"})
	}
	if _, d := l.Counts(); d < 90_000 {
		t.Errorf("%d of 100000 events were dropped, want at least 90000", d)
	}
	close(stand)
	l.Close()
}
