package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

// These tests are about the source: it must take no write after the cutover, and its losses must not reach the copy.

// byEachMethod calls test with a function that returns a migration by that method.
func byEachMethod(t *testing.T, test func(t *testing.T, by func(from, to *harness.Node) *migration)) {
	t.Parallel()
	for _, method := range []string{"replication", "stream", "scan"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			test(t, func(from, to *harness.Node) *migration {
				m := between(t, from, to)
				m.NoWayBack, m.Scan = method == "stream", method == "scan"
				return m
			})
		})
	}
}

// endsWith requires a failure, and returns all that the run has said. The error's last line must begin with verdict.
func (m *migration) endsWith(t *testing.T, ctx context.Context, verdict string) string {
	t.Helper()
	text := fmt.Sprint(migrate.Run(ctx, m.Options))
	if last := text[strings.LastIndex(text, "\n")+1:]; !strings.HasPrefix(last, verdict) {
		t.Fatalf("the run has ended with %q, want a last line that begins with %q", text, verdict)
	}
	return m.output.String() + text
}

const (
	sourceInCharge = "The source is in charge"
	targetInCharge = "The target is in charge"
)

func restart(nodes ...*harness.Node) {
	for _, n := range nodes {
		n.Shutdown("SAVE", "NOW")
	}
	for _, n := range nodes {
		n.Restart()
	}
}

func refusesWrites(t *testing.T, n *harness.Node) {
	t.Helper()
	reply := n.Try("SET", "late", "1").Text
	if !strings.HasPrefix(reply, "READONLY") && !strings.HasPrefix(reply, "NOREPLICAS") {
		t.Fatalf("port %s answers a write with %q", n.Port, reply)
	}
}

func TestCutOverSurvivesRestartsThereAndBack(t *testing.T) {
	byEachMethod(t, func(t *testing.T, by func(from, to *harness.Node) *migration) {
		from := harness.Valkey.OrSigrun().StartWithFile(t, "repl-diskless-sync-delay 1\nmin-replicas-max-lag 0")
		to := sigrun(t)
		for _, key := range []string{"there", "back"} {
			do(t, from, "SET "+key+" v")
			by(from, to).succeeds(t)
			restart(from, to)
			refusesWrites(t, from)
			inCharge(t, to)
			to.Expect(":1", "EXISTS", key)
			if from.Info("replication")["role"] == "slave" {
				from.AwaitLink()
			}
			from, to = to, from
		}
		contains(t, from.Run("CONFIG GET min-replicas-max-lag").String(), `"0"`)
		contains(t, from.Run("CONFIG GET repl-diskless-sync-delay").String(), `"1"`)
		for _, n := range []*harness.Node{from, to} { // these values have come from the files
			contains(t, n.Run("CONFIG GET import-mode").String(), `"no"`)
			contains(t, n.Run("CONFIG GET replica-announce-port").String(), `"0"`)
			contains(t, n.Run("CONFIG GET notify-keyspace-events").String(), `""`)
		}
	})
}

func TestSourceThatCannotSaveIsAProblemBeforeTheCopy(t *testing.T) {
	byEachMethod(t, func(t *testing.T, by func(from, to *harness.Node) *migration) {
		withoutFile, unwritable, to := harness.Sigrun.Start(t), sigrun(t), sigrun(t)
		testkit.NoError(t, errors.Join(os.Remove(unwritable.ConfigFile), os.Mkdir(unwritable.ConfigFile, 0o700)))
		for _, from := range []*harness.Node{withoutFile, unwritable} {
			do(t, from, "SET k v")
			m := by(from, to)
			m.Accept, m.CheckOnly = nil, from == withoutFile
			contains(t, m.endsWith(t, t.Context(), sourceInCharge), `--accept "restart"`)
			to.Expect(":0", "DBSIZE")
		}
		m := by(unwritable, to)
		m.Accept = []string{"restart"}
		m.succeeds(t)
	})
}

func TestTargetThatWouldRestartAsAReplica(t *testing.T) {
	t.Parallel()
	from := sigrun(t)
	to := harness.Sigrun.Start(t, "replicaof "+from.HostPort())
	to.AwaitLink()
	contains(t, between(t, from, to).endsWith(t, t.Context(), sourceInCharge), "The target cannot save its new role")
}

func TestSourceThatWouldBeAWritableReplica(t *testing.T) {
	t.Parallel()
	between(t, sigrun(t, "replica-read-only no"), sigrun(t)).fails(t, `--accept "writable"`)
}

func underSentinel(t *testing.T) (*harness.SentinelGroup, *migration) {
	kinds := []harness.Kind{harness.Sigrun, harness.Sigrun}
	old := harness.StartSentinelGroup(t, kinds, kinds[:1])
	m := between(t, old.Sentinels[0].Node, sigrun(t))
	m.Source.Sentinel = harness.MonitoredName
	return old, m
}

func TestStandbyKeepsTheFenceAndSentinelIsNoPrimary(t *testing.T) {
	t.Parallel()
	old, m := underSentinel(t)
	m.succeeds(t)
	standby := old.Servers[1]
	restart(standby)
	standby.Run("REPLICAOF NO ONE")
	standby.Expect("-NOREPLICAS", "SET", "late", "1")

	m.Source, m.Target = m.Target, m.Source
	m.Accept = append(m.Accept, "standby:"+standby.Addr)
	standby.Kill()
	m.succeeds(t)
	name := fmt.Sprintf(`%s ("main" of the Sentinel %s)`, old.Servers[0].Addr, old.Sentinels[0].Addr)
	contains(t, m.output.String(), name+" refuses writes", name+" is the primary", `at "main" of the Sentinel`)
}

func TestStandbyThatMissesTheFenceIsAProblem(t *testing.T) {
	t.Parallel()
	old, m := underSentinel(t)
	standby := old.Servers[1]
	gap := fmt.Sprintf(`--accept "standby:%s"`, standby.Addr)
	m.onAsk = standby.Kill
	contains(t, m.endsWith(t, t.Context(), sourceInCharge), gap)
	inCharge(t, old.Servers[0])

	old.TellAll("SENTINEL SET " + harness.MonitoredName + " down-after-milliseconds 500 quorum 2")
	old.Sentinels[0].AwaitReply("SENTINEL REPLICAS "+harness.MonitoredName, "s_down")
	m.output.Reset()
	m.CheckOnly = true
	m.fails(t, gap)
}

func TestSourceThatRestartsWithLessLeavesTheCopyAlone(t *testing.T) {
	byEachMethod(t, func(t *testing.T, by func(from, to *harness.Node) *migration) {
		from, to := peer(t), sigrun(t)
		do(t, from, "DEBUG POPULATE 1000")
		m := by(from, to)
		m.onAsk = func() {
			from.AwaitSaves() // Valkey notices the end of the snapshot a moment later
			do(t, from, `SAVE; EVAL "for i = 1, 900 do redis.call('SET', i, i) end" 0`)
			to.AwaitReply("DBSIZE", ":1900")
			from.Kill()
			from.Restart()
			from.AwaitReply("DBSIZE", ":1000")
		}
		contains(t, m.endsWith(t, t.Context(), sourceInCharge), `--accept "lost-writes"`)
		inCharge(t, to)
		to.Expect(":1900", "DBSIZE")
	})
}

func TestSourceThatRestartsWithAllGoesOn(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	m := between(t, from, to)
	m.NoWayBack = true
	m.onAsk = func() {
		do(t, from, "SET k v")
		to.AwaitReply("DBSIZE", ":1")
		restart(from)
	}
	m.succeeds(t)
	contains(t, m.output.String(), "was interrupted")
	to.Expect(":1", "DBSIZE")
}

func TestFailoverIsJudgedByItsHistory(t *testing.T) {
	t.Parallel()
	for _, lags := range []bool{false, true} {
		t.Run(fmt.Sprint("replica lags ", lags), func(t *testing.T) {
			t.Parallel()
			old, to := harness.StartCluster(t, 1, harness.Sigrun, harness.Sigrun), sigrun(t)
			primary, standby := old.Nodes[0], old.Replica(0)
			m := between(t, primary, to)
			m.onAsk = func() {
				if lags {
					standby.Run("CONFIG SET masterauth wrong")
					standby.Run("CLIENT KILL TYPE master")
					standby.AwaitField("master_link_status", "down")
					primary.AwaitField("connected_slaves", "0")
				}
				primary.Run("SET k v")
				to.AwaitReply("DBSIZE", ":1")
				if !lags {
					standby.AwaitOffsetOf(primary)
				}
				killPrimary(old, 0)
			}
			if lags {
				m.fails(t, `--accept "lost-writes"`)
			} else {
				m.succeeds(t)
			}
			to.Expect(":1", "DBSIZE")
		})
	}
}

// withoutFence calls test for each set-up in which the user has to stop the writers.
func withoutFence(t *testing.T, test func(t *testing.T, m *migration, from, to *harness.Node)) {
	t.Parallel()
	for _, name := range []string{"stream", "scan", "pattern"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, to := peer(t, "notify-keyspace-events EA"), sigrun(t)
			do(t, from, "SET shop:kept v; SET shop:session v EX 9999")
			m := between(t, from, to)
			m.WritersStopped, m.Scan, m.Drain = true, name == "scan", time.Nanosecond
			if name == "pattern" {
				m.Selection.Match = []string{"shop:*"}
			} else {
				do(t, from, "ACL SETUSER default -config|set")
			}
			test(t, m, from, to)
		})
	}
}

// afterConfirmation calls f once, when the run has begun to watch the source and before it has looked.
func (m *migration) afterConfirmation(t *testing.T, from *harness.Node, f func()) {
	var isDue atomic.Bool
	m.onAsk = func() { isDue.Store(true) }
	m.Source.Addr = intercept(t, from, func(request []byte) bool {
		if bytes.Contains(request, []byte("commandstats")) && isDue.CompareAndSwap(true, false) {
			f()
		}
		return true
	})
}

func TestForgottenWriterPreventsTheCutOver(t *testing.T) {
	withoutFence(t, func(t *testing.T, m *migration, from, _ *harness.Node) {
		cron := from.Dial()
		cron.MustDo("CLIENT", "SETNAME", "cron")
		m.afterConfirmation(t, from, func() { cron.TryDo("DEL", "shop:session") })
		contains(t, m.endsWith(t, t.Context(), sourceInCharge), `key "shop:session"`, "name=cron", `"late-writes"`)
	})
}

func TestWriteAfterTheCutOverIsNamed(t *testing.T) {
	withoutFence(t, func(t *testing.T, m *migration, from, to *harness.Node) {
		m.once(t, map[string]func(){"has taken over": func() {
			do(t, to, "SET shop:kept new")
			do(t, from, "SET shop:kept lost")
		}})
		contains(t, m.endsWith(t, t.Context(), targetInCharge), `key "shop:kept"`, "The target lacks those writes")
		to.Expect("$3\r\nnew", "GET", "shop:kept")
	})
}

func TestExpiryIsNoLateWrite(t *testing.T) {
	withoutFence(t, func(t *testing.T, m *migration, from, _ *harness.Node) {
		do(t, from, "DEBUG SET-ACTIVE-EXPIRE 0")
		reader := from.Dial()
		m.afterConfirmation(t, from, func() {
			reader.TryDo("DEBUG", "SET-ACTIVE-EXPIRE", "1")
			for keys := int64(3); keys > 2; time.Sleep(time.Millisecond) {
				reply, _ := reader.TryDo("DBSIZE")
				keys = reply.Int()
			}
		})
		arm := m.onAsk
		m.onAsk = func() {
			do(t, from, "SET shop:brief v PX 100; HSET shop:hash f v; HPEXPIRE shop:hash 100 FIELDS 1 f")
			arm()
		}
		m.succeeds(t)
	})
}

func TestIdleWriterPreventsTheCutOver(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	for db, name := range []string{"shop", "neighbour"} {
		c := from.Dial()
		c.Pipeline([]string{"CLIENT", "SETNAME", name}, []string{"SELECT", fmt.Sprint(db)}, []string{"SET", "k", "v"})
	}
	m := between(t, from, to)
	m.WritersStopped, m.Selection.OneDB = true, true
	contains(t, m.endsWith(t, t.Context(), sourceInCharge), "can write: 127.0.0.1 name=shop cmd=set.", `"writers"`)
}

// Neither the stream nor an event tells of these writes.
func TestForgottenWriterOfAManagedSource(t *testing.T) {
	t.Parallel()
	from := sigrun(t, `rename-command PSYNC ""`, `rename-command CONFIG ""`)
	m := between(t, from, sigrun(t))
	m.WritersStopped, m.Drain = true, time.Nanosecond
	m.once(t, map[string]func(){"has taken over": func() { do(t, from, "LPUSH jobs 1") }})
	contains(t, m.endsWith(t, t.Context(), targetInCharge), "some key with LPUSH")

	from, addr := managed(t)
	do(t, from, "SET k 1")
	m = between(t, from, sigrun(t))
	m.Source.Addr, m.WritersStopped, m.Accept = addr, true, managedGaps
	m.onAsk = func() {
		do(t, from, "SET k 2")
		m.once(t, map[string]func(){"copied 1": func() { do(t, from, "SET k 3") }})
	}
	contains(t, m.endsWith(t, t.Context(), sourceInCharge), `key "k"`, `"late-writes"`)
}

var managedGaps = []string{"commands", "hidden-settings", "memory"}

func TestWayBackIntoAServiceWithoutStatistics(t *testing.T) {
	t.Parallel()
	old, addr := managed(t)
	new := sigrun(t)
	do(t, old, "SET k old")
	m := between(t, old, new)
	m.Source.Addr, m.WritersStopped, m.Accept = addr, true, managedGaps
	m.succeeds(t)

	w := write(t, new, "n")
	m.Source, m.Target, m.Replace = m.Target, m.Source, true
	m.onAsk = func() { do(t, old, "DEL k; SET stray 1") } // as if evicted, and written by a client
	m.succeeds(t)
	w.requireAll(t, old)
	sameDigest(t, old, new)

	m = between(t, new, old)
	m.Target.Addr, m.Selection.OneDB, m.CheckOnly = addr, true, true
	m.fails(t, `--accept "evictions"`)
}

func TestServicesWithoutRunIDsAreToldApart(t *testing.T) {
	t.Parallel()
	one, oneAddr := managed(t)
	other, otherAddr := managed(t)
	do(t, one, "SET k v")
	m := between(t, one, other)
	m.Source.Addr, m.Target.Addr = oneAddr, oneAddr
	m.WritersStopped, m.Replace, m.Accept = true, true, managedGaps
	m.fails(t, "the same server")

	m.Target.Addr = otherAddr
	m.succeeds(t)
	m.fails(t, "has taken over from the source before")
	m.Source, m.Target = m.Target, m.Source
	m.succeeds(t)
}

func TestSlotMovesOfTheTargetAreNoClient(t *testing.T) {
	t.Parallel()
	from, shards := sigrun(t), harness.StartShards(t, 2, 1)
	shards.Add(1)
	do(t, from, "SET {b}1 v; RPUSH {b}2 a b")
	m := between(t, from, shards.Groups[0].Members[0].Public)
	m.onAsk = func() {
		for _, group := range []int{1, 0, 1} {
			shards.Move("b", group)
			shards.AwaitMoves()
		}
	}
	m.succeeds(t)
	shards.Leader(1).Expect(":2", "EXISTS", "{b}1", "{b}2")
}

func TestSlotMovesOfAClusterAreNoClient(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	do(t, from, "SET b v")
	m := between(t, from, to.Nodes[0])
	m.onAsk = func() {
		owner, next := to.Nodes[0], to.Nodes[1]
		slot := owner.Run("CLUSTER KEYSLOT b").Int()
		next.Run("CLUSTER SETSLOT %d IMPORTING %s", slot, owner.ID)
		owner.Run("CLUSTER SETSLOT %d MIGRATING %s", slot, next.ID)
		owner.Run("MIGRATE %s b 0 60000", next.HostPort())
		for _, n := range []*harness.Node{next, owner} {
			n.Run("CLUSTER SETSLOT %d NODE %s", slot, next.ID)
		}
		to.Agree()
	}
	m.succeeds(t)
	to.Nodes[1].Expect(":1", "EXISTS", "b")
}

func TestBusyKeysAreNamedAndAProblem(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), sigrun(t)
	do(t, to, "SET hot 0")
	addr := intercept(t, from, keepBusy(from))
	contains(t, runMigrate(t, 3, "", "verify", addr, to.Addr), `key "hot": keeps changing`, "--exclude", "--pause")
	contains(t, runMigrate(t, 3, "", "verify", "--json", addr, to.Addr), `"busy_keys":[{"db":0,"key":"hot"`)

	m := between(t, from, to)
	m.Source.Addr, m.Scan, m.Replace, m.Confirm = addr, true, true, nil
	contains(t, m.endsWith(t, t.Context(), sourceInCharge), `key "hot"`, `--accept "busy-keys"`)
}

func TestInterruptSaysWhoIsInCharge(t *testing.T) {
	byEachMethod(t, func(t *testing.T, by func(from, to *harness.Node) *migration) {
		from, to := sigrun(t), sigrun(t)
		for verdict, harm := range []func(){func() {}, from.Kill} {
			ctx, interrupt := context.WithCancel(t.Context())
			m := by(from, to)
			m.onAsk = func() {
				harm()
				interrupt()
			}
			m.endsWith(t, ctx, []string{sourceInCharge, "Neither side is known to be in charge"}[verdict])
			interrupt()
		}
	})
}

func TestSourceThatIsOpenedAgainLeavesNoSideInCharge(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), sigrun(t)
	m := between(t, from, to)
	m.NoWayBack, m.Drain = true, time.Nanosecond
	m.once(t, map[string]func(){"has taken over": func() { do(t, from, "CONFIG SET min-replicas-to-write 0") }})
	contains(t, m.endsWith(t, t.Context(), "Neither side is known to be in charge"), "has not lasted")
}
