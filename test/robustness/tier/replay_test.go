package tier

import (
	"runtime"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
)

// largeHash returns a command that stores a hash of 250 KB.
func largeHash(i int) []string {
	command, value := []string{"HSET", key(i)}, testkit.Noise(i, 1000)
	for field := range 250 {
		command = append(command, strconv.Itoa(field), value)
	}
	return command
}

// A short command can add much data to the memory, so one batch of such commands can add many times maxmemory.
func TestReplayNeedsNoMoreMemoryThanTheRun(t *testing.T) {
	if runtime.GOOS != "linux" || testkit.Race {
		t.Skip("it reads /proc, and the race detector has its own memory")
	}
	const keys = 300
	for name, change := range map[string]func(i int) []string{
		"recalls": func(i int) []string {
			if i < keys*9/10 {
				return []string{"HINCRBY", key(i), "count", "1"}
			}
			// The effects of this script are a transaction.
			const source = "redis.call('HINCRBY', KEYS[1], 'count', 1) redis.call('INCR', KEYS[2])"
			return []string{"EVAL", source, "2", key(i), "count"}
		},
		"new values": func(i int) []string { return []string{"SETRANGE", key(i), "250000", "x"} },
		// The replica expects these commands to be as quick as the first ones, and many would fit into one group.
		"growing values": func(i int) []string {
			if i < keys/3 {
				return []string{"SETRANGE", key(i), "10000", "x"}
			}
			return []string{"SETRANGE", key(i), "500000", "x"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			settings := []string{
				"--maxmemory", "16mb", "--tier-dir", "tier", "--tier-timeout", "600000", "--value-compression", "no",
				"--rdbcompression", "no", "--repl-diskless-sync-delay", "0", "--auto-aof-rewrite-percentage", "0",
			}
			replica := testkit.StartSigrun(t, settings...)
			primary := testkit.StartSigrun(t, append(settings, "--appendonly", "yes", "--appendfsync", "no")...)
			p, r := primary.Dial(t), replica.Dial(t)
			for i := 0; name == "recalls" && i < keys; i++ {
				p.MustDo(largeHash(i)...)
			}
			r.MustDo("REPLICAOF", primary.Host, strconv.Itoa(primary.Port))
			awaitReplica(t, p, r)
			r.MustDo("CLIENT", "PAUSE", "600000", "WRITE") // so that the replica gets whole batches
			for i := range keys {
				p.MustDo(change(i)...)
			}
			r.MustDo("CLIENT", "UNPAUSE")
			awaitReplica(t, p, r)

			run := peakMemory(t, primary)
			primary.Kill9()
			primary.Restart()
			load, stream := peakMemory(t, primary), peakMemory(t, replica)
			t.Logf("the run took %d MB, the load %d MB and the replica %d MB", run/mb, load/mb, stream/mb)
			if most := run + 16*mb; load > most || stream > most {
				t.Errorf("want at most %d MB", most/mb)
			}
		})
	}
}

// A replica gives each slow command a turn of its own, and must not read ahead anew for each turn.
func TestReplicaReadsEachValueOnce(t *testing.T) {
	t.Parallel()
	const keys, keysPerSlowCommand = 200, 10
	primary, replica := start(t, "maxmemory 64mb"), start(t, "maxmemory 64mb")
	primary.fillCold(0, keys)
	var members []string
	for i := range 50000 {
		members = append(members, testkit.Noise(i, 30)) // too many to go cold
	}
	primary.MustDo(append([]string{"SADD", "all"}, members...)...)
	primary.MustDo(append([]string{"SADD", "most"}, members[1:]...)...)
	replica.follow(primary)
	replica.do("DEBUG TIER COLD")
	replica.do("CLIENT PAUSE 600000 WRITE") // so that the replica gets whole batches
	for i := range keys {
		if i%keysPerSlowCommand == 0 {
			// Freeing a large result in the background would hold a partition, and reading ahead skips such keys.
			primary.do("SDIFFSTORE one all most")
		}
		primary.do("APPEND " + key(i) + " x")
	}
	replica.do("CLIENT UNPAUSE")
	replica.catchUp(primary)
	primary.expectInfo("tier_reads", keys)
	replica.expectInfo("tier_reads", keys, "tier_sync_reads", 0)
}
