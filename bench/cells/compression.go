package cells

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
)

// compressionCells measure what value-compression costs in CPU time, with the records of recordCells.
var compressionCells = []Cell{
	busyCell("hget", busyHashes, "HGET package:### Version",
		"HGET on 1,000 hashes in use, with value-compression yes (peer: the build that -previous names)"),
	busyCell("hset", busyHashes, "HSET package:### Size ######", "the same for HSET"),
	busyCell("hgetall", busyHashes, "HGETALL package:###", "the same for HGETALL"),
	busyCell("lrange", busyLists, "LRANGE chat:### 0 -1", "the same for LRANGE on 1,000 lists of ten"),
	busyCell("queue", shortQueue, "RPUSH queue {record} ; LPOP queue", "the same for RPUSH and LPOP on a short list"),
	busyCell("stream", shortStream,
		"XADD events MAXLEN ~ 1000 * body {record} ; XREADGROUP GROUP g c COUNT 1 NOACK STREAMS events >",
		"the same for XADD with MAXLEN ~ 1000, and XREADGROUP"),

	{"drain-queue", "compression", "µs CPU/rec", low, Times(1.5), NoLimit, readIdle(asQueue, popAll),
		"LPOP of all records from a compressed list, in pipelines of 16 (peer: a plain one)"},
	{"drain-stream", "compression", "µs CPU/rec", low, Times(1.5), NoLimit, readIdle(asStream, consumeAll),
		"the same for XREADGROUP COUNT 10 and XACK on a stream"},
	{"idle-hget", "compression", CPUPerOpUnit, low, NoLimit, NoLimit, readIdle(asHashes, getOneFieldOfEach),
		"the same for one HGET on each compressed hash"},
}

const (
	busyKeys  = 1000
	busyTurn  = 50_000          // commands; so few that the other server's keys do not become idle meanwhile
	busyConns = 10              // each turn connects anew, which would dilute the figures of many clients
	busyRound = 2 * time.Second // of turns

	shortQueueLength = 100
	consumerBatch    = 10 // entries
	idleRounds       = 3  // at most, because each round needs its own copy of the records

	// compressionDelay is longer than a value has to be idle before it is compressed.
	compressionDelay = 10 * time.Second
)

func busyCell(name string, fill func(*server, []record), command, about string) Cell {
	return Cell{"busy-" + name, "compression", CPUPerOpUnit, low, Times(1.03), Times(1), busy(fill, command), about}
}

func busyHashes(s *server, records []record) {
	sendAll(s, busyKeys, func(i int) []string { return records[i%len(records)].hset(fmt.Sprintf("package:%03d", i)) })
}

func busyLists(s *server, records []record) {
	sendAll(s, 10*busyKeys, func(i int) []string {
		return []string{"RPUSH", fmt.Sprintf("chat:%03d", i/10), records[i%len(records)].json()}
	})
}

func shortQueue(s *server, records []record) {
	form(asQueue).store(s, records[:min(len(records), shortQueueLength)])
}

func shortStream(s *server, _ []record) { s.Run("XGROUP CREATE events g $ MKSTREAM") }

// busy compares the CPU time per command with that of the previous build. The builds take short turns, and all their
// time counts, because the best round would hide a compressor that wakes up now and then.
func busy(fill func(*server, []record), command string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		previous := rig.Pinned(r.PreviousBuild(), r.Cores.Server)
		records := readRecords(r.Options)
		servers := [2]*server{peer: r.Start(previous, compressionOn), ours: r.Start(r.Kind(ours), compressionOn)}
		rig.ForBoth(func(who int) { fill(servers[who], records) })

		load := loadSpec{command: command, keys: busyKeys, pipeline: 16, ops: busyTurn, noNils: true}.loop(r.Options)
		load.Conns = busyConns
		if at := slices.Index(load.Args, "{record}"); at >= 0 {
			load.Args[at] = strings.NewReplacer("#", "", "%", "").Replace(records[0].json()) // those would be numbers
		}
		takeTurns(servers, load, r.Settling(compressionDelay))
		micros := takeTurns(servers, load, time.Duration(r.Rounds)*r.Shortened(busyRound))
		return rig.Outcome{Peer: micros[peer], Ours: micros[ours], Note: savingsNote(servers[ours])}
	}
}

// takeTurns puts load on both servers in turn for some time, and returns their CPU microseconds per command.
func takeTurns(servers [2]*server, load traffic.ClosedLoop, span time.Duration) (micros [2]float64) {
	before := [2]int64{rig.CPUNanos(servers[0]), rig.CPUNanos(servers[1])}
	var commands [2]int64
	for end := time.Now().Add(span); commands[ours] == 0 || time.Now().Before(end); {
		rig.ForBoth(func(who int) { commands[who] += load.SendTo(servers[who]) })
	}
	for who, s := range servers {
		micros[who] = float64(rig.CPUNanos(s)-before[who]) / float64(commands[who]) / 1000
	}
	return micros
}

// readIdle is the CPU time per record of commands that read n compressed records, each of them once.
// Each round has a database of its own, so that the cell waits only once for the compression.
func readIdle(f form, readAll func(n int) [][]string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		records, rounds := readRecords(r.Options), min(r.Rounds, idleRounds)
		servers := [2]*server{peer: r.Start(r.Kind(peer)), ours: r.Start(r.Kind(ours), compressionOn)}
		for db := range rounds {
			rig.ForBoth(func(who int) {
				servers[who].Run("SELECT %d", db)
				f.store(servers[who], records)
			})
		}
		awaitCompression(servers[ours], r.Options)
		note := "before the reads, " + savingsNote(servers[ours])

		reads := readAll(len(records))
		var checksums [2][]uint32 // of each round so far
		out := rig.Sample(rounds, func(who int) float64 {
			s := servers[who]
			s.Run("SELECT %d", len(checksums[who]))
			before := rig.CPUNanos(s)
			checksums[who] = append(checksums[who], replay(s, reads))
			return float64(rig.CPUNanos(s)-before) / float64(len(records)) / 1000
		}).Least()
		if !slices.Equal(checksums[peer], checksums[ours]) {
			rig.Failf("the servers' replies differ")
		}
		out.Note = note
		return out
	}
}

// awaitCompression returns when used_memory has not fallen for compressionDelay.
func awaitCompression(s *server, o rig.Options) {
	least, fell := rig.UsedMemory(s), time.Now()
	rig.PollUntil(o.Settling(time.Second), traffic.LoadTimeout, "the end of the compression", func() bool {
		if used := rig.UsedMemory(s); used < least {
			least, fell = used, time.Now()
		}
		return time.Since(fell) >= o.Settling(compressionDelay)
	})
}

func popAll(n int) [][]string { return slices.Repeat([][]string{{"LPOP", "queue"}}, n) }

func consumeAll(n int) [][]string {
	commands := [][]string{strings.Fields("XGROUP CREATE events g 0")}
	read := strings.Fields(fmt.Sprintf("XREADGROUP GROUP g c COUNT %d STREAMS events >", consumerBatch))
	for done := 0; done < n; done += consumerBatch {
		ack := []string{"XACK", "events", "g"}
		for i := done; i < min(n, done+consumerBatch); i++ {
			ack = append(ack, fmt.Sprint(i+1))
		}
		commands = append(commands, read, ack)
	}
	return commands
}

func getOneFieldOfEach(n int) (commands [][]string) {
	order := &scattered{n: uint64(n)}
	for range n {
		commands = append(commands, []string{"HGET", fmt.Sprint("package:", order.Next()), "Version"})
	}
	return commands
}
