package feed

import (
	"bytes"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/net/resp"
)

// stopInCopy simulates an appender of loop 1 that is preempted after reserving space for text. It calls user on another
// goroutine, and finishes the copy only once user is waiting for it.
func stopInCopy(t *testing.T, f *Feed, text []byte, user func()) {
	w, copying := f.window.Load(), f.copies.of(1)
	copying.Lock()
	end, _ := w.tryAppend(0, 0, false, make([]byte, len(text)))
	f.Append(0, text) // other loops go on
	var returned atomic.Bool
	var wg sync.WaitGroup
	wg.Go(func() { user(); returned.Store(true) })
	for !copying.Wanted() {
		if returned.Load() {
			t.Fatal("the call returned without waiting for the unfinished copy")
		}
		runtime.Gosched()
	}
	copy(w.buf[int(end-w.start)-len(text):], text)
	copying.Unlock()
	wg.Wait()
}

func TestReaderWaitsForACopy(t *testing.T) {
	f, text := New(0), command("SET", "k", "v")
	r := reader(t, f, 0)
	f.Append(0, text)
	drain(r, 100)
	stopInCopy(t, f, text, func() {
		if got := drain(r, 100); !bytes.Equal(got, bytes.Repeat(text, 2)) {
			t.Errorf("read %q, want %q twice", got, text)
		}
	})
}

func TestChunkIsNotReusedDuringACopy(t *testing.T) {
	f, text := New(0), command("SET", "k", "v")
	f.SetBacklog(1)
	f.Append(0, text)
	stopInCopy(t, f, text, func() {
		for f.End() < 3*chunkSize {
			f.Append(0, text)
		}
	})
}

func TestConcurrentUnitsKeepTheirDatabases(t *testing.T) {
	f := New(0)
	r := reader(t, f, 0)
	var wg sync.WaitGroup
	for db := range 4 {
		wg.Go(func() {
			unit := Unit{Loop: db}
			for i := range 20_000 {
				unit.Extend(db, 1).Add(nil, []byte("IN"), []byte(strconv.Itoa(db)))
				f.AppendUnit(&unit)
				if i%1000 == 0 {
					f.Reselect()
				}
			}
		})
	}
	wg.Wait()
	var parser resp.Parser
	selected := ""
	for rest := drain(r, chunkSize); len(rest) > 0; {
		args, n, err := parser.Next(rest, nil, resp.Limits{MaxBulk: 100})
		switch {
		case err != nil || n == 0:
			t.Fatalf("no command at %.20q: %v", rest, err)
		case string(args[0]) == "SELECT":
			selected = string(args[1])
		case string(args[1]) != selected:
			t.Fatalf("a unit for database %s is in %s", args[1], selected)
		}
		rest = rest[n:]
	}
}
