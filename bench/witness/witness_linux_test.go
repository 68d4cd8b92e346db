package witness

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

// envGiveUp makes a witness end at once, as it does when it may not raise its priority.
const envGiveUp = "SIGRUN_TEST_WITNESS_GIVES_UP"

// TestMain runs the witness if Call has started this binary as one.
func TestMain(m *testing.M) {
	if os.Getenv(envGiveUp) != "" {
		return
	}
	if os.Getenv(Env) != "" {
		_ = Testify(os.Stdout) // returns when the parent closes the pipe
		return
	}
	os.Exit(m.Run())
}

// TestExcuses: a request is excused for an absence that it met, and for as long again, in
// which what had piled up was dealt with; for no moment twice.
func TestExcuses(t *testing.T) {
	w := &Witness{}
	for _, said := range []Span{{0, 100}, {200, 200}, {1000, 1100}, {5000, 5500}, {5600, 5610}, {9000, 9000}} {
		w.hear(said)
	}
	if w.Seen != 9000 || w.Longest != 500 || len(w.gaps) != 4 {
		t.Fatalf("got %+v, want Seen 9000, Longest 500 and 4 gaps", w)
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
		if got := w.Excuses(c.due, c.done); got != c.excused {
			t.Errorf("due %d, done %d: excused for %d, want %d", c.due, c.done, got, c.excused)
		}
	}
}

// TestWitnessSeesAbsence stops the witness for a while, which for it is as if its core had
// been gone. Where nobody may outrank others there is no witness, and that is said.
func TestWitnessSeesAbsence(t *testing.T) {
	const pause = 50 * time.Millisecond
	allowed := make(chan error)
	go func() { // the thread with the raised priority ends with this goroutine
		_, err := outrank()
		allowed <- err
	}()
	cores, err := host.AllowedCores()
	testkit.NoError(t, err)
	forbidden := <-allowed
	w, err := Call(cores[0])
	if forbidden != nil {
		if !errors.Is(forbidden, unix.EPERM) || err == nil {
			t.Errorf("raising priority: %v; starting the witness: %v; want EPERM and an error", forbidden, err)
		}
		return
	}
	testkit.NoError(t, err)
	defer w.Dismiss()
	testkit.NoError(t, w.cmd.Process.Signal(syscall.SIGSTOP))
	testkit.NoError(t, unix.Waitid(unix.P_PID, w.cmd.Process.Pid, new(unix.Siginfo), unix.WSTOPPED, nil))
	begin := w.clock.now()
	time.Sleep(pause)
	end := w.clock.now()
	testkit.NoError(t, w.cmd.Process.Signal(syscall.SIGCONT))
	testkit.Eventually(t, "the witness to be back", func() bool {
		testkit.NoError(t, w.Listen())
		return w.Seen > end
	})
	if time.Duration(w.Longest) < pause || w.Excuses((begin+end)/2, end) != end-(begin+end)/2 {
		t.Errorf("longest gap %v, all gaps %v, want one that covers the stop of %v",
			time.Duration(w.Longest), w.gaps, pause)
	}
}

func TestCallFailsIfTheWitnessEnds(t *testing.T) {
	t.Setenv(envGiveUp, "1")
	cores, err := host.AllowedCores()
	testkit.NoError(t, err)
	if w, err := Call(cores[0]); err == nil {
		w.Dismiss()
		t.Error("Call has returned a witness that is not running")
	}
}
