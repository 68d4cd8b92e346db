package main

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
	"sigrun/internal/thread"
)

// A virtual machine loses its cores now and then, for milliseconds on a busy host. What
// the generator lost it sees itself. For the server's core there is a witness: a process
// that outranks everything there, and has nothing to do but to be there every beat. When
// it comes late there was no core, for the server neither.

const (
	// witnessEnv makes this program a witness on the core that it is started on.
	witnessEnv = "SIGRUN_BENCH_WITNESS"

	beat      = 250 * time.Microsecond
	tolerated = 100 * time.Microsecond // that a witness is late although there is a core
	tellEvery = 2 * time.Millisecond
)

// span is a time without a core; an empty one means that until then nothing else has to be
// told. Both ends are in nanoseconds of the system's monotonic clock.
type span struct{ from, to int64 }

const spanSize = 16

func (s span) appendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(s.from))
	return binary.LittleEndian.AppendUint64(b, uint64(s.to))
}

// settled is when nothing of what had piled up in the meantime is left: a server that is
// busy half of its time catches up in as long as it was away.
func (s span) settled() int64 { return s.to + (s.to - s.from) }

// testify is the witness. It ends with an error, when nobody reads out any more or no witness
// may be.
func testify(out *os.File) error {
	clock, err := outrank()
	if err != nil {
		return err
	}
	last := clock.now()
	told := last
	var buf []byte
	for {
		thread.Doze(beat - time.Duration(clock.now()-last))
		now := clock.now()
		w := span{now, now}
		if now-last > int64(beat+tolerated) {
			w.from = last
		}
		last = now
		if w.from == w.to && now-told < int64(tellEvery) {
			continue
		}
		told = now
		buf = w.appendTo(buf[:0])
		if _, err := out.Write(buf); err != nil {
			return err
		}
	}
}

// witness is what the generator knows of the server's core.
type witness struct {
	cmd     *exec.Cmd
	out     *os.File
	fd      int
	clock   monotonic
	in      []byte
	seen    int64  // until then all absences are known
	gaps    []span // oldest first
	longest int64
}

// callWitness starts a witness on core. Without the right to outrank others there is none,
// which is an error.
func callWitness(core int) (*witness, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	in, out, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer out.Close()
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), witnessEnv+"=1")
	cmd.Stdout = out
	testkit.DieWithUs(cmd)
	if err := host.StartPinned(cmd, []int{core}); err != nil {
		in.Close()
		return nil, err
	}
	w := &witness{cmd: cmd, out: in, clock: newMonotonic()}
	if _, err := in.Read(make([]byte, spanSize)); err != nil {
		w.dismiss()
		return nil, fmt.Errorf("cannot monitor core %d: %w", core, err)
	}
	w.fd = int(in.Fd())
	return w, unblock(w.fd)
}

func (w *witness) dismiss() {
	w.out.Close()
	_ = w.cmd.Process.Kill()
	_ = w.cmd.Wait() // it was killed
}

// listen takes in what the witness has said.
func (w *witness) listen() error {
	buf := make([]byte, 64*spanSize)
	for {
		n, err := host.TryRead(w.fd, buf)
		if err != nil || n == 0 {
			return err
		}
		w.in = append(w.in, buf[:n]...)
		for ; len(w.in) >= spanSize; w.in = w.in[spanSize:] {
			w.hear(span{int64(binary.LittleEndian.Uint64(w.in)), int64(binary.LittleEndian.Uint64(w.in[8:]))})
		}
	}
}

func (w *witness) hear(said span) {
	w.seen = said.to
	if said.from < said.to {
		w.gaps = append(w.gaps, said)
		w.longest = max(w.longest, said.to-said.from)
	}
}

// excuses returns how much of the time between these moments there was no core, or what had
// piled up without one was still being dealt with.
func (w *witness) excuses(due, done int64) int64 {
	sum := int64(0)
	for i := len(w.gaps) - 1; i >= 0 && w.gaps[i].to+w.longest > due; i-- {
		gap := w.gaps[i]
		sum += max(0, min(gap.settled(), done)-max(gap.from, due))
		done = min(done, gap.from) // what follows was counted
	}
	return sum
}
