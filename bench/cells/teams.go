package cells

import (
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"sigrun/bench/openloop"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var teamCells = []Cell{
	{"teams-p99", "teams", "× alone", low, Flat(2), Flat(1.3), queueBesideFlood,
		"p99 of a queue beside a cache's flood that is limited to half a core ÷ alone (peer: has no limit)"},
	{"teams-many", "teams", "× 10 teams", low, Flat(1.1), Flat(1), manyTeams,
		"CPU of SET and GET with 1,000 limited databases and users ÷ with 10, at the same connections and keys"},
}

// addTeams gives so many teams a user each. Team i is to use database i+1.
func addTeams(s *server, teams int) {
	for i := range teams {
		s.Run("ACL SETUSER team%d on >secret ~* +@all", i)
	}
}

// limitTeams gives the teams all limits, of which they can reach only that on memory.
func limitTeams(s *server, teams int, memory int64) {
	set := func(setting string, value any, name func(team int) any) {
		var pairs strings.Builder
		for i := range teams {
			fmt.Fprintf(&pairs, "%v %v ", name(i), value)
		}
		s.Do("CONFIG", "SET", setting, pairs.String())
	}
	database, user := func(i int) any { return i + 1 }, func(i int) any { return fmt.Sprint("team", i) }
	set("database-maxmemory", memory, database)
	set("database-maxmemory-policy", "allkeys-lru", database)
	set("user-maxclients", 5000, user)
	set("user-max-commands-per-second", 100_000_000, user)
	set("user-max-bytes-per-second", "100gb", user)
	set("user-max-bulk-len", "1mb", user)
}

// asTeams returns a dialer whose connections belong to the teams in turn.
func asTeams(s *server, teams int) traffic.Dialer {
	var next atomic.Int64
	return func(addr string) (net.Conn, error) {
		team := int(next.Add(1)-1) % teams
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return nil, err
		}
		c := testkit.NewClient(s.T(), conn)
		c.MustDo("AUTH", fmt.Sprint("team", team), "secret")
		c.MustDo("SELECT", strconv.Itoa(team+1))
		return conn, conn.SetDeadline(time.Time{})
	}
}

// queueBesideFlood measures what a cache that writes as fast as it may does to the latency of a queue.
func queueBesideFlood(r *rig.Rig) rig.Outcome {
	var notes [2]string
	out := rig.Sample(r.Rounds, func(who int) float64 {
		s := r.Start(r.Kind(who), "maxmemory 80mb", "maxmemory-policy volatile-lru")
		defer rig.Stop(s)
		addTeams(s, 1)
		if who == ours {
			limitTeams(s, 1, 64<<20)
		}
		alone, idle := timeQueue(s, r.Options)
		defer startFlood(s, toolsOf(r, "benchmark")[ours])()
		isFull := func() bool { return s.Number("evicted_keys") > 0 }
		rig.PollUntil(10*time.Millisecond, time.Minute, "a full cache", isFull)
		if who == ours {
			limitToHalfACore(s, r.Options)
		}
		beside, busy := timeQueue(s, r.Options)
		notes[who] = fmt.Sprintf("%.0f ÷ %.0f µs at %.2f cores more", beside, alone, busy-idle)
		return beside / alone
	}).Medians()
	out.Note = "last round: " + notes[peer] + ", " + notes[ours]
	return out
}

// startFlood has a tool write as team 0. It runs only while the queue's client leaves their core idle.
func startFlood(s *server, tool []string) (stop func()) {
	const load = "-q -P 16 -r 100000000 -n 2000000000 SET page:__rand_int__"
	args := fmt.Sprintf("-u valkey://team0:secret@%s/1 %s %s EX 600", s.Addr, load, fragmentText[:200])
	cmd := exec.Command("chrt", slices.Concat([]string{"--idle", "0"}, tool, strings.Fields(args))...)
	testkit.DieWithUs(cmd)
	harness.Must(cmd.Start())
	return func() {
		harness.Must(cmd.Process.Kill())
		_ = cmd.Wait() // it reports the signal
	}
}

// timeQueue returns the p99 of pushes and pops in microseconds, and how many cores s has used meanwhile.
//
// Its client sleeps between two requests, because an open loop would spin or yield on the core of the flood's
// generator. A late reply also counts for the requests that it has held back.
func timeQueue(s *server, o rig.Options) (p99, cores float64) {
	const pause, requests = time.Millisecond, 10_000
	c, times := s.Dial(), openloop.NewTimes()
	defer c.Close()
	commands := [][]string{{"LPUSH", "jobs", sessionText}, {"RPOP", "jobs"}}
	began, before := time.Now(), rig.CPUNanos(s)
	for i := range o.Scaled(requests) {
		time.Sleep(pause)
		sent := time.Now()
		c.MustDo(commands[i%2]...)
		harness.Must(times.RecordCorrectedValue(time.Since(sent).Microseconds(), pause.Microseconds()))
	}
	return float64(times.ValueAtQuantile(99)), float64(rig.CPUNanos(s)-before) / float64(time.Since(began))
}

// limitToHalfACore finds the flood's rate in steps, because a command costs more if it has to wait, and the
// background has first to catch up with the unlimited flood.
func limitToHalfACore(s *server, o rig.Options) {
	for range 10 {
		commands, nanos := s.Number("total_commands_processed"), rig.CPUNanos(s)
		time.Sleep(o.Shortened(time.Second))
		perSecond := float64(s.Number("total_commands_processed")-commands) / float64(rig.CPUNanos(s)-nanos) * 1e9
		s.Do("CONFIG", "SET", "user-max-commands-per-second", fmt.Sprint("team0 ", int(perSecond/2)+1))
	}
}

// manyTeams measures whether a command costs more when the same work is spread over more teams.
func manyTeams(r *rig.Rig) rig.Outcome {
	const conns, keys, memory = 1000, 1_000_000, 2 << 30
	teams := [2]int{10, 1000}
	micros := rig.Alternate(r.Rounds, func(which int) float64 {
		n := teams[which]
		s := r.Start(r.Kind(ours), "databases 1001")
		defer rig.Stop(s)
		addTeams(s, n)
		limitTeams(s, n, int64(memory/n))
		load := traffic.ClosedLoop{
			Args: strings.Fields("SET key:###### " + sessionText + " ; GET key:######"), Conns: conns, Pipeline: 16,
			Total: r.Scaled(6 * keys), Numbers: traffic.Random(int64(keys / n)), Dial: asTeams(s, n),
		}
		load.SendTo(s)
		cost, _ := cpuPerOp(s, load)
		return cost
	})
	few, many := slices.Min(micros[0]), slices.Min(micros[1])
	note := fmt.Sprintf("%s, %s µs", rig.Number(few), rig.Number(many))
	return rig.Outcome{Peer: rig.None, Ours: many / few, Note: note}
}
