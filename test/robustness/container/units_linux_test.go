package container

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// TestUnits runs large scripts and transactions. Each finishes or changes nothing, and whatever follows or restarts its
// server lives through it.
func TestUnits(t *testing.T) {
	needCgroups(t)
	cells := []cell{
		{"group", unitsInGroup}, {"excess", excessInGroup}, {"replica", unitsOnReplica}, {"alone", transactionAlone},
		{"script-limit", scriptLimitInGroup},
	}
	if testkit.All() {
		cells = append(cells, cell{"edge", edgeOfGroup})
	}
	playAll(t, usualSize, noEviction, cells)
}

// transfer returns a script that moves a coin, and runs a statement n times in between.
func transfer(statement string, n int) [][]string {
	source := "server.call('DECR', 'debit') local kept = {} for i = 1, ARGV[1] do " + statement +
		" end return server.call('INCR', 'credit')"
	return [][]string{{"EVAL", source, "0", fmt.Sprint(n), noise(valueSize)}}
}

// transaction moves a coin, and runs commands in between.
func transaction(commands ...[]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}, {"DECR", "debit"}}, commands, [][]string{{"INCR", "credit"}, {"EXEC"}})
}

const (
	appending   = "server.call('APPEND', 'large', ARGV[2])"
	pushing     = "server.call('RPUSH', 'large', ARGV[2])"
	overwriting = "server.call('SET', 'large', ARGV[2])"
	deleting    = "server.call('HSET', 'h', 1, 1) server.call('HDEL', 'h', 1, ARGV[2])"
	counting    = "server.call('INCR', 'large')"
)

// unitsOf has the ways to make about size bytes of effects.
func unitsOf(size int) map[string][][]string {
	return map[string][][]string{
		"appending script":   transfer(appending, size/valueSize),
		"pushing script":     transfer(pushing, size/valueSize),
		"overwriting script": transfer(overwriting, size/valueSize),
		"counting script":    transfer(counting, size/len("*2 $4 INCR $5 large ")),
		"transaction": transaction(repeat(size/valueSize, func() []string {
			return []string{"RPUSH", "large", noise(valueSize)}
		})...),
	}
}

// ledger checks that the coins add up.
type ledger struct {
	tr    *trial
	dial  func() *testkit.Client
	moved int
}

// try sends a unit, and reports whether it has finished. The only other outcome is an error about memory, without any
// change.
func (l *ledger) try(name string, requests [][]string) (finished bool) {
	c := l.dial()
	defer c.Close()
	replies, err := c.TryPipeline(requests...)
	testkit.NoError(l.tr, err)
	last := replies[len(replies)-1]
	finished = !last.IsError() && !slices.ContainsFunc(last.Elems, testkit.Reply.IsError)
	if finished {
		l.moved++
	} else if last.Cause() != "OOM" && !strings.Contains(last.Text, "lua-memory-limit") {
		l.tr.Errorf("the %s got %.200s", name, last)
	}
	_, _ = c.TryDo("PING") // a leader that takes the unit back answers no more, and closes the connection
	after := l.dial()
	defer after.Close()
	coins := after.MustDo("MGET", "debit", "credit").Texts()
	if atoi(coins[0]) != -l.moved || atoi(coins[1]) != l.moved {
		l.tr.Fatalf("after %d transfers and the %s, debit and credit are %q", l.moved, name, coins)
	}
	after.MustDo("DEL", "large")
	return finished
}

// startLedger starts a group whose data takes a percentage of maxmemory.
func startLedger(tr *trial, percent int) (*harness.Group, *ledger) {
	tr.settings = []string{"busy-reply-threshold 600000"}
	group, leader := startGroup(tr)
	leader.add(tr.maxMemory()*percent/100, valueSize)
	return group, &ledger{tr: tr, dial: func() *testkit.Client {
		group.Converge()
		return group.Leader().Dial()
	}}
}

// restartAll makes each member replay its log.
func restartAll(tr *trial, group *harness.Group) {
	for _, member := range group.Members {
		member.Kill()
		member.Restart()
		group.Converge()
	}
	for _, s := range tr.servers {
		s.ordinary = s.connect()
	}
}

// unitsInGroup runs what Valkey finishes in the same container.
func unitsInGroup(tr *trial) {
	group, l := startLedger(tr, 80)
	for name, requests := range unitsOf(20 * mb) {
		if !l.try(name, requests) {
			tr.Errorf("the %s was refused", name)
		}
	}
	restartAll(tr, group)
}

// excessInGroup runs out of memory in each way after the first write.
func excessInGroup(tr *trial) {
	group, l := startLedger(tr, 10)
	values := tr.tooMuch() / valueSize
	everything := append([]string{"MGET"}, slices.Repeat([]string{key(0)}, values)...)
	for name, requests := range map[string][][]string{
		"script":                 transfer(pushing, values),
		"script with pcall":      transfer(strings.Replace(pushing, "call", "pcall", 1), values),
		"script that deletes":    transfer(deleting, values),
		"script with values":     transfer("kept[i] = ARGV[2] .. i", values),
		"script with a reply":    transfer("kept[i] = ARGV[2] if i == tonumber(ARGV[1]) then return kept end", values),
		"transaction":            transaction([]string{"SETRANGE", "large", fmt.Sprint(tr.tooMuch()), "x"}),
		"transaction that reads": transaction(everything),
		"transaction of scripts": transaction([]string{"EVAL", "for i = 1, ARGV[1] do " + pushing + " end", "0",
			fmt.Sprint(values), noise(valueSize)}),
	} {
		if l.try(name, requests) {
			tr.Errorf("the %s has finished, although it cannot fit", name)
		}
	}
	restartAll(tr, group)
}

// scriptLimitInGroup reaches lua-memory-limit after the first write. All running scripts share it, so none can foresee
// that.
func scriptLimitInGroup(tr *trial) {
	group, l := startLedger(tr, 1)
	group.Leader().Run("CONFIG SET lua-memory-limit 4mb")
	for name, requests := range map[string][][]string{
		"script with values": transfer("kept[i] = ARGV[2] .. i", 8*mb/valueSize),
		"script that reads":  transfer("server.call('SETRANGE', 'large', 8e6, 'x') server.call('GET', 'large')", 1),
	} {
		if l.try(name, requests) {
			tr.Errorf("the %s has finished, although it exceeds the limit", name)
		}
	}
	restartAll(tr, group)
}

// edgeOfGroup finds the largest units that the leader finishes. The followers cannot refuse them.
func edgeOfGroup(tr *trial) {
	group, l := startLedger(tr, 75)
	for _, name := range []string{"appending script", "pushing script", "overwriting script", "transaction"} {
		size := 0
		for step := 32 * mb; step >= 2*mb; step /= 2 {
			if l.try(name, unitsOf(size + step)[name]) {
				size += step
			}
		}
		tr.Logf("the largest %s has %d MiB", name, size/mb)
		restartAll(tr, group)
	}
}

// unitsOnReplica is unitsInGroup for a primary with an AOF, and its replica.
func unitsOnReplica(tr *trial) {
	s := tr.start(aof.setting, "auto-aof-rewrite-percentage 0", "busy-reply-threshold 600000")
	replica := tr.start()
	replica.ReplicaOf(s.Port)
	replica.AwaitOffsetOf(s.Node)
	s.add(tr.maxMemory()*3/4, valueSize)
	l := &ledger{tr: tr, dial: func() *testkit.Client {
		s.expectCopy(replica)
		return s.Dial()
	}}
	for name, requests := range unitsOf(20 * mb) {
		if !l.try(name, requests) {
			tr.Errorf("the %s was refused", name)
		}
	}
	digest := aof.persisted(s)
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
	s.expectDigest(digest)
}

// transactionAlone stores more than half of the container at once. Valkey needs that memory only once too.
func transactionAlone(tr *trial) {
	s := tr.start()
	l := &ledger{tr: tr, dial: s.Dial}
	for _, size := range []int{valueSize, mb} {
		values := repeat(tr.limit*55/100/size, func() []string { return []string{"RPUSH", "large", noise(size)} })
		if !l.try("transaction", transaction(values...)) {
			tr.Errorf("a transaction with values of %d bytes was refused", size)
		}
		s.Await("the deletion", func() bool { return s.Number("sigrun_memory_data_bytes") < 10*mb })
	}
}
