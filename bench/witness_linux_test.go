package main

import (
	"os"
	"testing"
	"time"

	"sigrun/bench/witness"
	"sigrun/internal/testkit"
)

// asProgramEnv makes the test binary behave as the program.
const asProgramEnv = "SIGRUN_BENCH_AS_PROGRAM"

// TestMain is the program when a test asks for that, or when the program starts itself as a witness.
func TestMain(m *testing.M) {
	if os.Getenv(witness.Env) != "" || os.Getenv(asProgramEnv) != "" {
		main()
		return
	}
	os.Exit(m.Run())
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
	times := newTimes()
	const ms = int64(time.Millisecond)
	load := openLoop{witness: w, kinds: []openKind{{times: times}}, replies: []timedReply{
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
		if times.TotalCount() != step.timed || load.stops.lost != step.lost {
			t.Errorf("after %v: %d timed, %d lost; want %d, %d",
				step.said, times.TotalCount(), load.stops.lost, step.timed, step.lost)
		}
	}
	if longest := times.Max(); longest/100 != 180 || load.stops.server != 2*time.Millisecond {
		t.Errorf("longest %d µs, the server was away for %v", longest, load.stops.server)
	}
}
