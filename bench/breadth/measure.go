package breadth

import (
	"io"
	"math"
	"slices"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	depth      = 16  // commands in a measured pipeline
	setUpDepth = 500 // and in one that prepares a server

	// A round has as many pipelines as the slowest server answers in roundTime.
	roundTime    = 40 * time.Millisecond
	maxPipelines = 250

	// accountingPause lets the server fall asleep, because only then does the kernel add up its time.
	accountingPause = 5 * time.Millisecond

	// An ECHO of endMark ends each measured pipeline, so that the replies before it need no parsing.
	endMark    = "end-of-the-batch"
	readBuffer = 256 << 10 // bytes
)

// Measure runs w on a fresh server of each kind, and sends the same requests to all. It returns the microseconds of
// CPU time per command in each server's best round, or rig.None for a server that has answered with an error.
func (w Workload) Measure(r *rig.Rig, kinds []harness.Kind, rounds int) []float64 {
	measured, chance := w.measuredLoad(), rng.New(traffic.Seed)
	everyCommand := measured.requests(max(depth, len(measured.commands)), chance) // an error costs next to nothing
	setUp := slices.Concat(w.fill.requests(w.fill.count, nil), w.setUp, everyCommand)
	trial := pipelines(measured.requests(depth, chance))

	micros := slices.Repeat([]float64{rig.None}, len(kinds))
	servers := make([]*harness.Node, len(kinds))
	buffer := make([]byte, readBuffer)
	slowest := roundTime / maxPipelines
	for i, kind := range kinds {
		servers[i] = r.Start(kind)
		defer rig.Stop(servers[i])
		if accepts(servers[i], w.settings, setUp) {
			began := time.Now()
			exchange(servers[i], trial, buffer)
			slowest = max(slowest, time.Since(began))
			micros[i] = math.Inf(1)
		}
	}

	commands := depth * max(1, int(roundTime/slowest))
	for range rounds {
		work := pipelines(measured.requests(commands, chance))
		for i, s := range servers {
			if micros[i] == rig.None {
				continue
			}
			before := rig.CPUNanos(s)
			exchange(s, work, buffer)
			time.Sleep(accountingPause)
			micros[i] = min(micros[i], float64(rig.CPUNanos(s)-before)/float64(commands)/1000)
		}
	}
	return micros
}

// Exercise empties s, and then puts w on it for about span, for a CPU profile. It ignores the settings of w, which
// would outlast it.
func (w Workload) Exercise(s *harness.Node, span time.Duration) {
	const commands = 64 * depth
	s.Run("FLUSHALL")
	if !accepts(s, nil, slices.Concat(w.fill.requests(w.fill.count, nil), w.setUp)) {
		return
	}
	measured := w.measuredLoad()
	work := pipelines(measured.requests(min(commands, measured.mostRequests()), rng.New(traffic.Seed)))
	buffer := make([]byte, readBuffer)
	for i, end := 0, time.Now().Add(span); time.Now().Before(end); i = (i + 1) % len(work) {
		exchange(s, work[i:i+1], buffer)
	}
}

// accepts sends the settings and the commands, and reports whether all the commands have succeeded.
func accepts(s *harness.Node, settings, commands [][]string) bool {
	s.Client().Pipeline(settings...)
	for some := range slices.Chunk(commands, setUpDepth) {
		if slices.ContainsFunc(s.Client().Pipeline(some...), testkit.Reply.IsError) {
			return false
		}
	}
	return true
}

// pipelines returns the requests in their wire form.
func pipelines(requests [][]string) (encoded [][]byte) {
	for some := range slices.Chunk(requests, depth) {
		var pipeline []byte
		for _, request := range some {
			pipeline = testkit.AppendCommand(pipeline, request...)
		}
		encoded = append(encoded, testkit.AppendCommand(pipeline, "ECHO", endMark))
	}
	return encoded
}

// exchange sends one pipeline after the other, and discards the replies.
func exchange(s *harness.Node, pipelines [][]byte, buffer []byte) {
	conn := s.Client().Conn()
	harness.Must(conn.SetDeadline(time.Now().Add(rig.ReplyTimeout)))
	for _, pipeline := range pipelines {
		rig.Checked(conn.Write(pipeline))
		if err := skipReplies(conn, buffer); err != nil {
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
