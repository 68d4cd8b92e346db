package cells

import (
	"fmt"
	"net"
	"time"

	"sigrun/bench/openloop"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

const handOvers = 40_000 // there and back

// player is a client that waits for an element and passes it on.
type player struct {
	conn    net.Conn
	pass    []byte // LPUSH to the other one's list, and BLPOP of its own
	in      []byte
	replies loadgen.Counter
}

func newPlayer(s *server, own, other string) *player {
	conn := s.Dial().Conn()
	harness.Must(conn.SetDeadline(time.Now().Add(traffic.LoadTimeout)))
	pass := testkit.AppendCommand(nil, "LPUSH", other, "x")
	pass = testkit.AppendCommand(pass, "BLPOP", own, "0")
	return &player{conn: conn, pass: pass, in: make([]byte, traffic.ReadBuffer)}
}

func (p *player) send(request []byte) { rig.Checked(p.conn.Write(request)) }

// await reads until the server has answered n requests in all.
func (p *player) await(n int64) {
	for p.replies.Replies < n {
		read := rig.Checked(p.conn.Read(p.in))
		harness.Must(p.replies.Add(p.in[:read]))
	}
}

// rally has two clients pass an element to and fro n times. It returns the median and the 99th percentile of the times
// for one way, in microseconds. A client blocks in the same write with which it passes the element on, so it is always
// waiting when that comes back.
func rally(s *server, n int64) (p50, p99 float64) {
	const tick = 100 * time.Nanosecond // the unit of the histogram
	a, b := newPlayer(s, "a", "b"), newPlayer(s, "b", "a")
	b.send(testkit.AppendCommand(nil, "BLPOP", "b", "0"))
	times := openloop.NewTimes()
	for i := range n {
		begin := time.Now()
		a.send(a.pass)
		b.await(2*i + 1)
		b.send(b.pass)
		a.await(2*i + 2)
		harness.Must(times.RecordValue(max(1, int64(time.Since(begin)/tick))))
	}
	oneWay := func(quantile float64) float64 {
		return float64(times.ValueAtQuantile(quantile)) / float64(time.Microsecond/tick) / 2
	}
	return oneWay(50), oneWay(99)
}

// handOver measures how long an element takes from the client that pushes it to the one that waits for it. The server
// may use all cores, and ours has two loops. The peer keeps its default, because its I/O threads would spin on a core.
func handOver(r *rig.Rig) rig.Outcome {
	defer r.Cores.FreeGenerator()()
	settings := [2][]string{ours: {"io-threads 2"}}
	var best, tails [2]float64
	out := rig.Sample(r.Rounds, func(who int) float64 {
		s := r.Start(r.KindOnAll(who), settings[who]...)
		defer rig.Stop(s)
		p50, p99 := rally(s, r.Scaled(handOvers))
		if best[who] == 0 || p50 < best[who] {
			best[who], tails[who] = p50, p99
		}
		return p50
	}).Least()
	out.Note = fmt.Sprintf("p99 %s, %s µs", rig.Number(tails[peer]), rig.Number(tails[ours]))
	out.Add("p99_us", tails)
	return out
}
