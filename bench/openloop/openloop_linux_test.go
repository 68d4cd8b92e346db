package openloop

import (
	"bufio"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"sigrun/bench/witness"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/loadgen"
)

// answer replies OK to every command that comes over l, but for a pause before
// the reply numbered stallAt of all.
func answer(t *testing.T, l net.Listener, stallAt int, pause time.Duration) {
	var mu sync.Mutex // a server with one thread: a pause holds up everybody
	replies := 0
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			for in := bufio.NewReader(conn); ; {
				if _, err := testkit.ReadReply(in); err != nil { // a command is an array, too
					return
				}
				mu.Lock()
				replies++
				if replies == stallAt {
					time.Sleep(pause)
				}
				mu.Unlock()
				if _, err := conn.Write([]byte("+OK\r\n")); err != nil {
					return
				}
			}
		}()
	}
}

func pings() loadgen.Source {
	return func() []byte { return testkit.AppendCommand(nil, "PING") }
}

// TestOpenLoopSeesStalls: a pause of 200 ms at 1,000 requests a second is late
// for 200 of them, not for the one per connection that happened to be waiting.
func TestOpenLoopSeesStalls(t *testing.T) {
	const rate, total, pause = 1000, 1000, 200 * time.Millisecond
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer l.Close()
	go answer(t, l, total/2, pause)
	load := Load{conns: 4, rate: rate, sharing: true, kinds: []Kind{
		{Source: pings, Times: NewTimes()},
	}}
	testkit.NoError(t, load.connect(l.Addr().String()))
	defer load.Close()
	testkit.NoError(t, load.Run(total, func() bool { return false }))
	times := load.kinds[0].Times
	if n := times.TotalCount(); n != total {
		t.Errorf("%d replies were timed, want %d", n, total)
	}
	if longest := time.Duration(times.Max()) * time.Microsecond; longest < pause {
		t.Errorf("longest %v, want at least the pause of %v", longest, pause)
	}
	late := 0
	for _, bar := range times.Distribution() {
		if bar.From >= pause.Microseconds()/2 {
			late += int(bar.Count)
		}
	}
	if late < 80 {
		t.Errorf("%d replies were late by half the pause or more, want about 100", late)
	}
}

// TestOpenLoopForgivesItself: while the generator is away the schedule waits for it,
// and what was under way is not timed. On a shared core it is.
func TestOpenLoopForgivesItself(t *testing.T) {
	const pause = time.Minute
	for _, sharing := range []bool{false, true} {
		times := NewTimes()
		load := Load{sharing: sharing, kinds: []Kind{{Times: times}}, begin: time.Now().Add(-pause)}
		now := load.now()
		if away := now >= pause; away != sharing {
			t.Errorf("sharing %v: elapsed time %v, want it to include the pause only when sharing", sharing, now)
		}
		for _, due := range []time.Duration{0, 0, 0, now + 1} {
			load.record(0, due, now+1)
		}
		want := int64(3)
		if sharing {
			want = 0
		}
		if load.stops.Lost != want || times.TotalCount() != 4-want || load.stops.Generator < pause {
			t.Errorf("sharing %v: %d requests lost, %d timed, away for %v; want %d, %d, %v",
				sharing, load.stops.Lost, times.TotalCount(), load.stops.Generator, want, 4-want, pause)
		}
	}
}

// TestOpenLoopChargesStalls: a stall does not go unseen because the generator was away for a
// part of it.
func TestOpenLoopChargesStalls(t *testing.T) {
	times := NewTimes()
	load := Load{absences: []absent{{length: time.Millisecond}}, kinds: []Kind{{Times: times}}}
	load.record(0, 0, 8*time.Millisecond)
	if longest := times.Max(); longest/100 != 80 || load.stops.Lost != 0 {
		t.Errorf("longest %d µs, %d lost; want the 8 ms without the absence", longest, load.stops.Lost)
	}
}

// TestOpenLoopAsksTheWitness: a reply is timed once the witness has seen its moment, without
// the time in which the server had no core, but not if that was most of it. A stall does not
// go unseen because the core was gone for a part of it.
func TestOpenLoopAsksTheWitness(t *testing.T) {
	said, out, err := os.Pipe()
	testkit.NoError(t, err)
	defer said.Close()
	defer out.Close()
	w := new(witness.Witness)
	testkit.NoError(t, w.Attach(said))
	times := NewTimes()
	const ms = int64(time.Millisecond)
	load := Load{witness: w, kinds: []Kind{{Times: times}}, replies: []timedReply{
		{0, 1 * ms, 3 * ms}, {0, 11 * ms, 15 * ms}, {0, 30 * ms, 31 * ms}, {0, 40 * ms, 60 * ms},
	}}
	for _, step := range []struct {
		said        witness.Span
		timed, lost int64
	}{
		{witness.Span{From: 2 * ms, To: 2 * ms}, 0, 0},
		{witness.Span{From: 5 * ms, To: 5 * ms}, 1, 0},
		{witness.Span{From: 12 * ms, To: 14 * ms}, 1, 0},
		{witness.Span{From: 25 * ms, To: 25 * ms}, 1, 1},
		{witness.Span{From: 31 * ms, To: 31 * ms}, 2, 1},
		{witness.Span{From: 45 * ms, To: 46 * ms}, 2, 1},
		{witness.Span{From: 60 * ms, To: 60 * ms}, 3, 1},
	} {
		_, err := out.Write(step.said.AppendTo(nil))
		testkit.NoError(t, err)
		testkit.NoError(t, load.settle())
		if times.TotalCount() != step.timed || load.stops.Lost != step.lost {
			t.Errorf("after %v: %d timed, %d lost; want %d, %d",
				step.said, times.TotalCount(), load.stops.Lost, step.timed, step.lost)
		}
	}
	if longest := times.Max(); longest/100 != 180 || load.stops.Server != 2*time.Millisecond {
		t.Errorf("longest latency %d µs, server stopped for %v, want 18 ms and 2 ms", longest, load.stops.Server)
	}
}
