package cells

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
)

// The group "many" shows whether ten times as many of something cost more than ten times the CPU. The figure is the CPU
// time to create, use and remove 10×n things ÷ that for n. The note says what the 10×n cost in all, and what the server
// takes while they exist: for nothing, and for commands that have nothing to do with them. things.go has the kinds.

// thing is a kind of thing that users can create.
type thing struct {
	name     string
	n        int64
	about    string
	steps    [3]crowdStep // create, use and remove
	settings []string
}

// crowdStep does something to all things of a crowd.
type crowdStep func(c *crowd)

// crowd is n things on a server.
type crowd struct {
	s     *server
	n     int
	conns []*testkit.Client // without the server's own client
}

func manyCells(beside func(rig.Runner) rig.Runner, things ...thing) (cells []Cell) {
	for _, t := range things {
		about := fmt.Sprintf("%d ÷ %d %s", 10*t.n, t.n, t.about)
		cells = append(cells, Cell{"many-" + t.name, "many", "× CPU", low, Flat(15), Flat(10), beside(t.run), about})
	}
	return cells
}

func (t thing) run(r *rig.Rig) rig.Outcome {
	const mostRounds = 3
	var resting [2]*restingCosts
	spent := func(times int) rig.Outcome {
		return r.Each(min(r.Rounds, mostRounds), t.settings, func(who int, s *server) (millis float64) {
			c := &crowd{s: s, n: times * int(r.Scaled(t.n))}
			for i, do := range t.steps {
				millis += cpuMillis(s, func() { do(c) })
				if i == 0 && times > 1 && resting[who] == nil {
					resting[who] = measureResting(r, s)
				}
			}
			return millis
		})
	}
	few, many := spent(1), spent(10)
	out := rig.Outcome{Peer: many.Peer / few.Peer, Ours: many.Ours / few.Ours}
	var notes []string
	add := func(name, label string, a, b float64) {
		out.Add(name, [2]float64{a, b})
		notes = append(notes, fmt.Sprintf("%s %s, %s", label, rig.Number(a), rig.Number(b)))
	}
	p, o := resting[peer], resting[ours]
	add("cpu_ms", "ms", many.Peer, many.Ours)
	add("idle_percent", "idle %", p.percent, o.percent)
	add("resident_mb", "MB", p.megabytes, o.megabytes)
	add("other_us", "µs/other", p.other, o.other)
	add("info_us", "µs/INFO", p.info, o.info)
	out.Note = strings.Join(notes, "; ")
	return out
}

func cpuMillis(s *server, work func()) float64 {
	before := rig.CPUNanos(s)
	work()
	return float64(rig.CPUNanos(s)-before) / 1e6
}

// restingCosts is what a server takes for things that nobody uses.
type restingCosts struct {
	percent   float64 // of a core, without any command
	megabytes float64 // resident
	other     float64 // microseconds of CPU for a SET, GET or PUBLISH of another name
	info      float64 // the same for INFO
}

func measureResting(r *rig.Rig, s *server) *restingCosts {
	var c restingCosts
	time.Sleep(r.Settling(4 * time.Second))
	period := r.Settling(2 * time.Second)
	c.percent = cpuMillis(s, func() { time.Sleep(period) }) / 10 / period.Seconds()
	c.megabytes = rig.Resident(s) / 1e6
	micros := func(n int, lines ...string) float64 {
		commands := numbered(n, lines)
		return cpuMillis(s, func() { exchange(s.Client(), commands) }) * 1000 / float64(len(commands))
	}
	c.other = micros(1000, "SET other x", "GET other", "PUBLISH other x")
	c.info = micros(20, "INFO")
	return &c
}

// numbered returns the commands of lines n times over, with the numbers from 0 in place of "{}".
func numbered(n int, lines []string) (commands [][]string) {
	for i := range n {
		commands = append(commands, withNumber(i, lines)...)
	}
	return commands
}

func withNumber(i int, lines []string) (commands [][]string) {
	for _, line := range lines {
		commands = append(commands, rig.Checked(testkit.SplitArgs(strings.ReplaceAll(line, "{}", strconv.Itoa(i)))))
	}
	return commands
}

// exchange sends commands that must all succeed, in pipelines. Unlike rig.PipelineOK, it skips any number of messages.
func exchange(c *testkit.Client, commands [][]string) {
	const last = "end of the pipeline"
	for some := range slices.Chunk(commands, 500) {
		if err := c.TrySend(append(some, []string{"PING", last})...); err != nil {
			rig.Failf("%s: %w", some[0][0], err)
		}
		for reply := (testkit.Reply{}); reply.Text != last; {
			reply = rig.Checked(c.ReceiveAny())
			if reply.IsError() {
				rig.Failf("%s: %s", some[0][0], reply.Text)
			}
		}
	}
}

// forEach sends the lines for each thing; see numbered.
func forEach(lines ...string) crowdStep {
	return func(c *crowd) { exchange(c.s.Client(), numbered(c.n, lines)) }
}

// forAll sends the lines once.
func forAll(lines ...string) crowdStep {
	return func(c *crowd) { exchange(c.s.Client(), numbered(1, lines)) }
}

func inTurn(steps ...crowdStep) crowdStep {
	return func(c *crowd) {
		for _, do := range steps {
			do(c)
		}
	}
}

// inEachDatabase is forEach with a database for each thing.
func inEachDatabase(line string) crowdStep {
	return inTurn(forEach("SELECT {}", line), forAll("SELECT 0"))
}

// fromListener is forEach on one more connection, which speaks RESP3.
func fromListener(lines ...string) crowdStep {
	return func(c *crowd) {
		if len(c.conns) == 0 {
			c.dial().Hello(3)
		}
		exchange(c.conns[0], numbered(c.n, lines))
	}
}

// fromEach is forEach on a new connection for each thing, which speaks RESP3.
func fromEach(lines ...string) crowdStep {
	return func(c *crowd) {
		for i := range c.n {
			exchange(c.dial(), withNumber(i, append([]string{"HELLO 3"}, lines...)))
		}
	}
}

// blockEach is like fromEach for lines whose last one blocks.
func blockEach(lines ...string) crowdStep {
	return func(c *crowd) {
		for i := range c.n {
			conn := c.dial()
			for _, args := range withNumber(i, lines) {
				conn.Send(args...)
			}
		}
		c.await("blocked_clients", c.n)
	}
}

// monitorEach opens connections in MONITOR. They send nothing else, because all earlier ones would get a copy.
func monitorEach(c *crowd) {
	for range c.n {
		c.dial().MustDo("MONITOR")
	}
}

// hangUp closes the connections of a crowd.
func hangUp(c *crowd) {
	for _, conn := range c.conns {
		conn.Close()
	}
	c.await("connected_clients", 1)
}

func (c *crowd) dial() *testkit.Client {
	c.conns = append(c.conns, c.s.Dial())
	return c.conns[len(c.conns)-1]
}

// await waits for a number in INFO clients. It asks rarely, because that counts as the server's work.
func (c *crowd) await(field string, want int) {
	rig.PollUntil(20*time.Millisecond, rig.ReplyTimeout, field, func() bool {
		return c.s.Info("clients").Int(c.s.T(), field) == want
	})
}
