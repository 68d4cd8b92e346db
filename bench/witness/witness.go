// Package witness tells when the machine took the server's core away.
//
// A virtual machine loses its cores now and then, for milliseconds on a busy host. What
// the generator lost it sees itself. For the server's core there is a witness: a process
// that outranks everything there, and has nothing to do but to be there every beat. When
// it comes late there was no core, for the server neither.
package witness

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/sys/thread"
	"sigrun/internal/testkit"
)

const (
	// Env makes this program a witness on the core that it is started on.
	Env = "SIGRUN_BENCH_WITNESS"

	beat      = 250 * time.Microsecond
	tolerated = 100 * time.Microsecond // that a witness is late although there is a core
	tellEvery = 2 * time.Millisecond
)

// Span is a time without a core; an empty one means that until then nothing else has to be
// told. Both ends are in nanoseconds of the system's monotonic clock.
type Span struct{ From, To int64 }

const spanSize = 16

// AppendTo appends s as a witness says it.
func (s Span) AppendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(s.From))
	return binary.LittleEndian.AppendUint64(b, uint64(s.To))
}

// settled is when nothing of what had piled up in the meantime is left: a server that is
// busy half of its time catches up in as long as it was away.
func (s Span) settled() int64 { return s.To + (s.To - s.From) }

// Testify is the witness. It ends with an error, when nobody reads out any more or no witness
// may be.
func Testify(out *os.File) error {
	clock, err := outrank()
	if err != nil {
		return err
	}
	last := clock.now()
	told := last
	var buf []byte
	for {
		thread.SleepOnProcessor(beat - time.Duration(clock.now()-last))
		now := clock.now()
		w := Span{now, now}
		if now-last > int64(beat+tolerated) {
			w.From = last
		}
		last = now
		if w.From == w.To && now-told < int64(tellEvery) {
			continue
		}
		told = now
		buf = w.AppendTo(buf[:0])
		if _, err := out.Write(buf); err != nil {
			return err
		}
	}
}

// Witness is what the generator knows of the server's core.
type Witness struct {
	cmd     *exec.Cmd
	out     *os.File
	fd      int
	clock   monotonic
	in      []byte
	Seen    int64  // until then all absences are known
	gaps    []Span // oldest first
	Longest int64  // nanoseconds
}

// Call starts a witness on core. Without the right to outrank others there is none,
// which is an error.
func Call(core int) (*Witness, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	in, out, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), Env+"=1")
	cmd.Stdout = out
	testkit.DieWithUs(cmd)
	err = host.StartPinned(cmd, []int{core})
	out.Close() // otherwise the read below would wait forever for a witness that has ended
	if err != nil {
		in.Close()
		return nil, err
	}
	w := &Witness{cmd: cmd, out: in, clock: newMonotonic()}
	if _, err := in.Read(make([]byte, spanSize)); err != nil {
		w.Dismiss()
		return nil, fmt.Errorf("cannot monitor core %d: %w", core, err)
	}
	return w, w.Attach(in)
}

// Attach makes Listen read from a pipe.
func (w *Witness) Attach(pipe *os.File) error {
	w.fd = int(pipe.Fd())
	return unblock(w.fd)
}

// Now is the time on the clock of the spans.
func (w *Witness) Now() int64 { return w.clock.now() }

// Dismiss ends the process.
func (w *Witness) Dismiss() {
	w.out.Close()
	_ = w.cmd.Process.Kill()
	_ = w.cmd.Wait() // it was killed
}

// Listen takes in what the witness has said.
func (w *Witness) Listen() error {
	buf := make([]byte, 64*spanSize)
	for {
		n, err := host.TryRead(w.fd, buf)
		if err != nil || n == 0 {
			return err
		}
		w.in = append(w.in, buf[:n]...)
		for ; len(w.in) >= spanSize; w.in = w.in[spanSize:] {
			w.hear(Span{int64(binary.LittleEndian.Uint64(w.in)), int64(binary.LittleEndian.Uint64(w.in[8:]))})
		}
	}
}

func (w *Witness) hear(said Span) {
	w.Seen = said.To
	if said.From < said.To {
		w.gaps = append(w.gaps, said)
		w.Longest = max(w.Longest, said.To-said.From)
	}
}

// Excuses returns how much of the time between these moments there was no core, or what had
// piled up without one was still being dealt with.
func (w *Witness) Excuses(due, done int64) int64 {
	sum := int64(0)
	for i := len(w.gaps) - 1; i >= 0 && w.gaps[i].To+w.Longest > due; i-- {
		gap := w.gaps[i]
		sum += max(0, min(gap.settled(), done)-max(gap.From, due))
		done = min(done, gap.From) // what follows was counted
	}
	return sum
}
