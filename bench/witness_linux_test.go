package main

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/testkit"

	"golang.org/x/sys/unix"
)

// TestMain lets a witness be what the program makes of itself: here that is this test.
func TestMain(m *testing.M) {
	if os.Getenv(witnessEnv) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// TestExcuses: a request is excused for an absence that it met, and for as long again, in
// which what had piled up was dealt with; for no moment twice.
func TestExcuses(t *testing.T) {
	w := &witness{}
	for _, said := range []span{{0, 100}, {200, 200}, {1000, 1100}, {5000, 5500}, {5600, 5610}, {9000, 9000}} {
		w.hear(said)
	}
	if w.seen != 9000 || w.longest != 500 || len(w.gaps) != 4 {
		t.Fatalf("heard %+v", w)
	}
	for _, c := range []struct{ due, done, excused int64 }{
		{0, 50, 50},
		{150, 160, 10}, // what had piled up
		{200, 1000, 0},
		{900, 1001, 1},
		{1050, 1060, 10},
		{1190, 1300, 10},
		{1200, 4999, 0},
		{1200, 5001, 1},
		{900, 8000, 200 + 600 + 20}, // the last absence began in what the longest had left behind
		{6021, 8999, 0},
	} {
		if got := w.excuses(c.due, c.done); got != c.excused {
			t.Errorf("due %d, done %d: excused for %d, want %d", c.due, c.done, got, c.excused)
		}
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
	w := &witness{out: said, fd: int(said.Fd())}
	testkit.NoError(t, unblock(w.fd))
	times := newTimes()
	const ms = int64(time.Millisecond)
	load := openLoop{witness: w, kinds: []openKind{{times: times}}, replies: []timedReply{
		{0, 1 * ms, 3 * ms}, {0, 11 * ms, 15 * ms}, {0, 30 * ms, 31 * ms}, {0, 40 * ms, 60 * ms},
	}}
	for _, step := range []struct {
		said        span
		timed, lost int64
	}{
		{span{2 * ms, 2 * ms}, 0, 0},
		{span{5 * ms, 5 * ms}, 1, 0},
		{span{12 * ms, 14 * ms}, 1, 0},
		{span{25 * ms, 25 * ms}, 1, 1},
		{span{31 * ms, 31 * ms}, 2, 1},
		{span{45 * ms, 46 * ms}, 2, 1},
		{span{60 * ms, 60 * ms}, 3, 1},
	} {
		_, err := out.Write(step.said.appendTo(nil))
		testkit.NoError(t, err)
		testkit.NoError(t, load.settle())
		if times.TotalCount() != step.timed || load.stops.lost != step.lost {
			t.Errorf("after %v: %d timed, %d lost; want %d, %d", step.said, times.TotalCount(), load.stops.lost, step.timed, step.lost)
		}
	}
	if longest := times.Max(); longest/100 != 180 || load.stops.server != 2*time.Millisecond {
		t.Errorf("longest %d µs, the server was away for %v", longest, load.stops.server)
	}
}

// TestWitnessSeesAbsence stops the witness for a while, which for it is as if its core had
// been gone. Where nobody may outrank others there is no witness, and that is said.
func TestWitnessSeesAbsence(t *testing.T) {
	const pause = 50 * time.Millisecond
	allowed := make(chan error)
	go func() { // its thread ends with it, and the priority
		_, err := outrank()
		allowed <- err
	}()
	cores, err := host.AllowedCores()
	testkit.NoError(t, err)
	forbidden := <-allowed
	w, err := callWitness(cores[0])
	if forbidden != nil {
		if !errors.Is(forbidden, unix.EPERM) || err == nil {
			t.Errorf("outranking others: %v; yet the witness: %v", forbidden, err)
		}
		return
	}
	testkit.NoError(t, err)
	defer w.dismiss()
	testkit.NoError(t, w.cmd.Process.Signal(syscall.SIGSTOP))
	testkit.NoError(t, unix.Waitid(unix.P_PID, w.cmd.Process.Pid, new(unix.Siginfo), unix.WSTOPPED, nil))
	begin := w.clock.now()
	time.Sleep(pause)
	end := w.clock.now()
	testkit.NoError(t, w.cmd.Process.Signal(syscall.SIGCONT))
	testkit.Eventually(t, "the witness to be back", func() bool {
		testkit.NoError(t, w.listen())
		return w.seen > end
	})
	if time.Duration(w.longest) < pause || w.excuses((begin+end)/2, end) != end-(begin+end)/2 {
		t.Errorf("longest absence %v, %v in all; it was stopped for %v", time.Duration(w.longest), w.gaps, pause)
	}
}
