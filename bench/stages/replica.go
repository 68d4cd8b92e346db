package stages

import (
	"errors"
	"io"
	"net"
	"runtime"

	"sigrun/bench/rig"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/repl"
	"sigrun/internal/repl/link"
	"sigrun/internal/server"
	"sigrun/test/harness"
)

// Replica measures the goroutine that reads a primary's stream, on a replica that has fallen behind. It counts that
// goroutine's CPU time, and not what it hands to others. The plain figure is for only reading the socket.
func Replica(l Load) (cost Cost) {
	effects := l.sets(l.Count)
	procs := runtime.GOMAXPROCS(Loops) // a server plans its loops and apply workers by this
	defer runtime.GOMAXPROCS(procs)
	harness.Must(server.WithScratch(1, func(s server.Scratch) error {
		runtime.GOMAXPROCS(procs)
		var stream *exec.Stream
		role := s.Replication.Join(noGroup{})
		s.Background.StopTheWorld(func(w *exec.World) {
			role.Step(w, repl.Membership.HideStream)
			s.Feed.SetBacklog(10 << 20)
			stream = role.Attach(session.Peer{Kill: func() {}}, 0)
		})
		apply := func(input []byte) int {
			consumed, _, err := stream.Drain(input)
			harness.Must(err)
			return consumed
		}
		apply(effects) // the measured pass finds its keys, as the loop does that it is compared with
		cost.Stage = receive(effects, stream.Appetite(), apply) / float64(l.Count)
		discard := func(input []byte) int { return len(input) }
		cost.Plain = receive(effects, stream.Appetite(), discard) / float64(l.Count)
		return nil
	}))
	return cost
}

// receive sends data through a socket, and passes it to consume in reads of up to size bytes. It returns the
// receiver's CPU time.
func receive(data []byte, size int, consume func(input []byte) int) float64 {
	ln := rig.Checked(net.Listen("tcp", "127.0.0.1:0"))
	defer ln.Close()
	out := rig.Checked(net.Dial("tcp", ln.Addr().String()))
	defer out.Close()
	in := rig.Checked(ln.Accept())
	defer in.Close()
	go func() {
		_, _ = out.Write(data) // the receiver fails if anything is missing
		_ = out.Close()
	}()
	input := make([]byte, 0, size)
	return threadNanos(func() {
		for left := len(data); left > 0; {
			n := rig.Checked(in.Read(input[len(input):size]))
			input = input[:len(input)+n]
			consumed := consume(input)
			input, left = input[:copy(input, input[consumed:])], left-consumed
		}
	})
}

// noGroup lets a server without a primary take a stream.
type noGroup struct{}

var _ link.Group = noGroup{}

func (noGroup) Followers() []repl.PeerView { return nil }
func (noGroup) Synced(uint64) int          { return 0 }
func (noGroup) Hurry()                     {}

func (noGroup) OpenLog(string, uint64) (io.Reader, error) { return nil, errors.ErrUnsupported }
