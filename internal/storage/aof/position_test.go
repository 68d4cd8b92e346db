package aof

import (
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

const firstIncr = "appendonlydir/appendonly.aof.1.incr.aof"

var idA, idB = strings.Repeat("a", 40), strings.Repeat("b", 40)

// at is the present position in the history id, whose offsets are those of the feed.
func (r *rig) at(id string) Position {
	return Position{ID: id, Offset: int64(r.feed.End()), DB: max(r.feed.SnapshotPos(nil).DB, 0)}
}

func wantPosition(t *testing.T, fsys vfs.FS, want Position) *recovered {
	t.Helper()
	got, err := recoverFrom(fsys, true)
	must(t, err)
	if got.result.Position != want {
		t.Fatalf("position %v, want %v", got.result.Position, want)
	}
	return got
}

func TestPositionFollowsTheFeed(t *testing.T) {
	for _, s := range []Settings{{}, {Policy: Always, Timestamps: true, Checksums: true}} {
		mem := vfs.NewMem()
		r := newRig(t, mem, s, nil)
		for _, id := range []string{"", idA, idB, "", idB} {
			r.feed.Append(dbOf(r.next), command("PUSH", strconv.Itoa(r.next))) // not yet written at SetPosition
			r.next++
			r.w.SetPosition(r.at(id))
			for _, step := range []func(){func() {}, func() { r.push(4) }, func() { must(t, r.rewrite()) }} {
				step()
				must(t, r.w.WriteAll())
				want := r.at(id)
				if id == "" {
					want = Position{}
				}
				wantPosition(t, mem.CrashClone(rng.New(1)), want)
			}
		}
	}
}

// TestPositionOfTornFile cuts a write of a command and a transaction at every byte. After
// that the server goes on, or another one does.
func TestPositionOfTornFile(t *testing.T) {
	mem := vfs.NewMem()
	r := newRig(t, mem, Settings{}, nil)
	r.w.SetPosition(r.at(idA))
	r.feed.Relay(0, command("SELECT", "0"))
	must(t, r.w.WriteAll())
	start, whole := r.at(idA), len(readFile(t, mem, firstIncr))
	first := string(command("PUSH", "0"))
	txn := string(command("MULTI")) + string(command("PUSH", "1")) + string(command("EXEC"))
	r.feed.Relay(0, []byte(first+txn))
	must(t, r.w.WriteAll())
	text := readFile(t, mem, firstIncr)
	for size := whole; size <= len(text); size++ {
		disk, want := mem.Clone(), start
		writeFile(t, disk, firstIncr, []byte(text[:size]))
		for _, unit := range []string{first, txn} {
			if strings.Contains(text[:size], unit) {
				want.Offset += int64(len(unit))
			}
		}
		found := wantPosition(t, disk, want)
		next := command("PUSH", strconv.Itoa(found.next))

		foreign := disk.Clone()
		writeFile(t, foreign, firstIncr,
			[]byte(readFile(t, disk, firstIncr)+string(command("SELECT", "0"))+string(next)))
		wantPosition(t, foreign, Position{})

		again := newRig(t, disk, Settings{}, found)
		again.w.SetPosition(want)
		again.feed.Relay(0, next)
		must(t, again.w.Close())
		want.Offset += int64(len(next))
		wantPosition(t, disk, want)
	}
}

// positionIn returns the replication position of the AOF in fsys, without running its commands.
func positionIn(t *testing.T, fsys vfs.FS) Position {
	f, err := vfs.Open(fsys, firstIncr)
	must(t, err)
	defer f.Close()
	s, err := newScanner(f, 0)
	must(t, err)
	c := config(fsys, &journal{})
	m, err := ReadManifest(&c)
	must(t, err)
	for s.tracker = (&positionTracker{base: sumBaseOf(&c, m)}); err == nil; {
		_, _, err = s.next()
	}
	return s.tracker.position()
}

// annotated returns a file of four writes, and its position.
func annotated(t *testing.T) (string, Position) {
	mem := vfs.NewMem()
	found, err := recoverFrom(withIncr(t, mem, ""), true)
	must(t, err)
	r := newRig(t, mem, Settings{}, found)
	r.w.SetPosition(r.at(idA))
	for _, words := range []string{"SET a 1", "ping", "REPLCONF GETACK *", "SET b 2"} {
		r.feed.Append(0, command(strings.Fields(words)...))
		must(t, r.w.WriteAll())
	}
	return readFile(t, mem, firstIncr), r.at(idA)
}

func withIncr(t *testing.T, fsys vfs.FS, text string) vfs.FS {
	const name = "appendonly.aof.1.incr.aof"
	lay(t, fsys, damage{manifest: "file " + name + " seq 1 type i\n", files: map[string]string{name: text}})
	return fsys
}

func TestEditedFileHasNoPosition(t *testing.T) {
	text, end := annotated(t)
	ping := string(command("ping"))
	runStart := regexp.MustCompile(`\*2\r\n\$4\r\nPING\r\n\$\d+\r\n` + runPrefix)
	runs := runStart.FindAllStringIndex(text, -1)
	for name, edited := range map[string]string{
		"changed value":   strings.Replace(text, "$1\r\n1", "$1\r\n7", 1),
		"removed command": strings.Replace(text, ping, "", 1),
		"removed run":     text[:runs[1][0]] + text[runs[2][0]:],
		"added command":   text + ping,
		"anchored again":  text + ping + string(appendAnchor(nil, end, bases{current: 1}, "a note")),
	} {
		if p := positionIn(t, withIncr(t, vfs.NewMem(), edited)); p.ID != "" {
			t.Errorf("%s: position = %v, want none", name, p)
		}
	}
}

func TestOtherBaseHasNoPosition(t *testing.T) {
	mem := vfs.NewMem()
	r := newRig(t, mem, Settings{}, nil)
	r.w.SetPosition(r.at(idA))
	for range 3 {
		must(t, r.w.WriteAll())
		found := wantPosition(t, mem, r.at(idA))
		other, base := mem.Clone(), "appendonlydir/"+found.manifest.Base.Name
		writeFile(t, other, base, []byte(strings.Replace(readFile(t, mem, base), " ", " 0", 1)))
		wantPosition(t, other, Position{})
		must(t, r.rewrite())
	}
}

func TestMarkersAreNoEffects(t *testing.T) {
	idle := string(appendAnchor(AppendTimestamp(nil, 1), Position{ID: idA}, bases{}, ""))
	for text, want := range map[string]bool{"": false, idle: false, idle + pushes(0, 1): true, idle + "*": true} {
		if HasEffects([]byte(text)) != want {
			t.Errorf("%q: want %t", text, want)
		}
	}
}

// TestMarkersArePlainCommands sends an increment to a server, as redis-cli --pipe does.
func TestMarkersArePlainCommands(t *testing.T) {
	text, _ := annotated(t)
	s := testkit.StartPeer(t)
	conn, err := net.Dial("tcp", s.Addr)
	must(t, err)
	defer conn.Close()
	_, err = conn.Write(append([]byte(text), command("QUIT")...))
	must(t, err)
	replies, err := io.ReadAll(conn)
	must(t, err)
	if strings.Contains("\n"+string(replies), "\n-") || s.Dial(t).MustDo("GET", "b").Text != "2" {
		t.Errorf("the replies to %q are %q, want no errors, and b set to 2", text, replies)
	}
}

func TestPeerReadsAndSpoilsPosition(t *testing.T) {
	text, end := annotated(t)
	dir := t.TempDir()
	fsys := withIncr(t, vfs.OS(dir), text)
	c := testkit.StartPeer(t, "--dir", dir, "--appendonly", "yes").Dial(t)
	if got := c.MustDo("GET", "b").Text; got != "2" || positionIn(t, fsys) != end {
		t.Fatalf("the peer has b = %q at position %v, want 2 at %v", got, positionIn(t, fsys), end)
	}
	c.MustDo("SET", "c", "3")
	if p := positionIn(t, fsys); p.ID != "" {
		t.Errorf("position after the peer's write = %v, want none", p)
	}
}

// TestPositionSurvivesWriteErrors fails two writes in a row, at each place and length.
func TestPositionSurvivesWriteErrors(t *testing.T) {
	for n := range 4 * 2 * 2 * 20 {
		from, undo, sums, short := int32(1+n%4), n/4%2 == 0, n/8%2 == 0, n/16*7
		var writes atomic.Int32
		mem := vfs.NewMem()
		r := newRig(t, vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
			if op.Kind == vfs.OpTruncate && !undo {
				f.Err = syscall.EIO
			} else if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Path, ".incr.aof") {
				if i := writes.Add(1); i == from || i == from+1 {
					f = vfs.Fault{Err: syscall.ENOSPC, Short: min(short, op.Size-1)}
				}
			}
			return f
		}), Settings{Checksums: sums}, nil)
		for _, id := range []string{idA, idB} {
			r.w.SetPosition(r.at(id))
			r.push(2)
			r.push(2)
		}
		for r.w.WriteAll() != nil {
		}
		wantPosition(t, mem, r.at(idB))
	}
}
