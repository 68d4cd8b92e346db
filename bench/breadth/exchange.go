package breadth

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// Depth is the number of commands in a measured pipeline.
const Depth = 16

const (
	setUpDepth = 500 // commands in a pipeline that prepares a server

	// An ECHO of endMark ends each measured pipeline, so that the replies before it need no parsing.
	endMark = "end-of-the-batch"
)

type readBuffer [256 << 10]byte

var readBuffers = sync.Pool{New: func() any { return new(readBuffer) }}

// Figures names what measure returns for Sigrun, Valkey and Redis. If measure fails, the error has the name.
func Figures(name string, rounds int, measure func() []float64) rig.Workload {
	var micros []float64
	if err := harness.Try(func() { micros = measure() }); err != nil {
		rig.Failf("%s: %w", name, err)
	}
	return rig.Workload{Name: name, Rounds: rounds, Ours: micros[0], Valkey: micros[1], Redis: micros[2]}
}

// SendAll sends commands that are not measured, and returns the first error among the replies.
func SendAll(s *harness.Node, commands [][]string) error {
	for some := range slices.Chunk(commands, setUpDepth) {
		replies := s.Client().Pipeline(some...)
		if at := slices.IndexFunc(replies, testkit.Reply.IsError); at >= 0 {
			return fmt.Errorf("%s: %s", some[at][0], replies[at].Text)
		}
	}
	return nil
}

// Pipelines returns the requests in their wire form, with depth of them in each pipeline.
func Pipelines(requests [][]string, depth int) (encoded [][]byte) {
	for some := range slices.Chunk(requests, depth) {
		var pipeline []byte
		for _, request := range some {
			pipeline = testkit.AppendCommand(pipeline, request...)
		}
		encoded = append(encoded, testkit.AppendCommand(pipeline, "ECHO", endMark))
	}
	return encoded
}

// CPUMicros returns the microseconds of CPU time that s spends on the pipelines.
func CPUMicros(s *harness.Node, pipelines [][]byte) float64 {
	before := rig.CPUNanos(s)
	Exchange(s, pipelines)
	Settle()
	for rig.CPUNanos(s) == before { // a virtual machine has held up the server's core
		Settle()
	}
	return float64(rig.CPUNanos(s)-before) / 1000
}

// Settle lets a server fall asleep, because only then does the kernel add up its time.
func Settle() { time.Sleep(5 * time.Millisecond) }

// Exchange sends one pipeline after the other, and discards the replies.
func Exchange(s *harness.Node, pipelines [][]byte) {
	buffer := readBuffers.Get().(*readBuffer)
	defer readBuffers.Put(buffer)
	conn := s.Client().Conn()
	harness.Must(conn.SetDeadline(time.Now().Add(rig.ReplyTimeout)))
	for _, pipeline := range pipelines {
		rig.Checked(conn.Write(pipeline))
		if err := skipReplies(conn, buffer[:]); err != nil {
			rig.Failf("%s: %w", s.Kind.Name, err)
		}
	}
}

// skipReplies reads up to the end of the reply to a pipeline's ECHO.
func skipReplies(in io.Reader, buffer []byte) error {
	const end = endMark + "\r\n"
	for kept := 0; string(buffer[:kept]) != end; {
		n, err := in.Read(buffer[kept:])
		if err != nil {
			return err
		}
		filled := kept + n
		kept = copy(buffer, buffer[max(0, filled-len(end)):filled]) // the end may come in pieces
	}
	return nil
}
