//go:build clients

package clients

import (
	"maps"
	"slices"
	"strconv"
	"time"
)

// scenarios each get a new cluster and new clients. The clients connect and begin to write at startWriters.
var scenarios = []struct {
	name string
	play func(r *trial)
}{
	{"restart after FAILOVER", rollingRestart{handOver: true}.play},
	{"restart by SIGTERM", rollingRestart{}.play},
	{"move", scanAcrossMoves},
	{"settings", configureAllNodes},
	{"dead shard", deadShard{shard: 1}.play},
	{"dead shard, new client", deadShard{shard: 1, newClients: true}.play},
	{"dead coordinator", deadShard{}.play},
	{"1 of 3 in coordinator", deadShard{survivors: 1}.play},
	{"1 of 3 in coordinator, new client", deadShard{survivors: 1, newClients: true}.play},
}

const (
	// restartTime is how long a node stays away. It exceeds the five seconds for which node-redis queues a command.
	restartTime = 6 * time.Second
	// deadTime is how long a shard stays away. All nodes have noticed the failure after half of that.
	deadTime = 12 * time.Second
)

// rollingRestart restarts three machines in turn, each of which has one node of every shard.
type rollingRestart struct {
	handOver bool // primaries hand over first, and the clients get time to notice
}

func (s rollingRestart) play(r *trial) {
	r.startWriters()
	for machine := range nodesPerShard {
		awaitWorking(r.writers...)
		if s.handOver {
			handOverFrom(r, machine)
			awaitWorking(r.writers...)
		}
		for shard := range shardCount {
			r.nodes(shard)[machine].Process.Stop()
			awaitPrimary(r.nodes(shard)...) // Valkey needs the votes of the other primaries
		}
		time.Sleep(restartTime)
		for shard := range shardCount {
			r.nodes(shard)[machine].Restart()
		}
		r.settle()
	}
	r.stopWriters()
}

// handOverFrom moves all primaries of a machine to the next machine.
func handOverFrom(d deployment, machine int) {
	for shard := range shardCount {
		nodes := d.nodes(shard)
		if old, next := nodes[machine], nodes[(machine+1)%len(nodes)]; isPrimary(old) {
			d.beginHandover(old, next)
			awaitPrimary(next)
			d.settle()
		}
	}
}

// deadShard kills the primary and replicas of a shard, and later restarts them.
type deadShard struct {
	shard      int
	survivors  int  // how many replicas keep running
	newClients bool // the clients first connect while the shard is dead
}

func (s deadShard) play(r *trial) {
	if !s.newClients {
		r.startWriters()
		awaitWorking(r.writers...)
	}
	nodes := r.nodes(s.shard)
	for _, replica := range nodes[1:] {
		r.preventTakeover(replica)
	}
	victims := nodes[:len(nodes)-s.survivors]
	for _, n := range slices.Backward(victims) { // the primary dies last, so that no election can succeed
		n.Kill()
	}
	time.Sleep(deadTime / 2)
	if s.newClients {
		r.startWriters()
	}
	time.Sleep(deadTime / 2)
	r.restarted = time.Now()
	for _, n := range victims {
		n.Restart()
	}
	r.settle()
	r.downUntil[s.shard] = time.Now()
	r.stopWriters()
}

func configureAllNodes(r *trial) {
	r.startWriters()
	awaitWorking(r.writers...)
	for _, w := range r.writers {
		_, err := w.client("configure")
		r.outcomes[w.library].count(err)
	}
	r.stopWriters()
}

const scannedKeys = 1200

// scanAcrossMoves interrupts a scan near the end of its second shard, and moves slots between all shards. So keys
// arrive behind the cursor, in whatever order a library visits the shards.
func scanAcrossMoves(r *trial) {
	keys := storeKeys(r)
	exchangeSlots(r, 4) // GLIDE goes by the order of the slots, which hides mistakes while each shard has one range
	for _, w := range r.writers {
		r.outcomes[w.library].missed = maps.Clone(keys)
		scanUntil(w.client, r.outcomes[w.library], scannedKeys*36/100)
	}
	exchangeSlots(r, 0)
	for _, w := range r.writers {
		scanUntil(w.client, r.outcomes[w.library], 0)
	}
}

// storeKeys writes the keys that a scan has to find, and returns them.
func storeKeys(d deployment) map[string]bool {
	keys := map[string]bool{}
	var commands [shardCount][][]string
	for i := range scannedKeys {
		key := "key:" + strconv.Itoa(i)
		keys[key] = true
		commands[shardOf(key)] = append(commands[shardOf(key)], []string{"SET", key, ""})
	}
	for shard, pipeline := range commands {
		primary := awaitPrimary(d.nodes(shard)...)
		primary.Client().Pipeline(pipeline...)
		primary.Expect(":"+strconv.Itoa(len(pipeline)), "DBSIZE")
	}
	return keys
}

// exchangeSlots has each shard give a sixth of its original slots to each other shard, beginning with firstSixth.
// The clients write meanwhile.
func exchangeSlots(r *trial, firstSixth int) {
	r.startWriters()
	awaitWorking(r.writers...)
	size := firstSlot(1) / 6
	for shard := range shardCount {
		source := awaitPrimary(r.nodes(shard)...)
		for i := range shardCount - 1 {
			target := awaitPrimary(r.nodes((shard + i + 1) % shardCount)...)
			first := firstSlot(shard) + (firstSixth+i)*size
			source.Run("CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s", first, first+size-1, nodeID(target))
			r.awaitMove(source)
		}
	}
	r.stopWriters()
}

// scanUntil removes the keys that a client finds from o.missed, until only so many are left or the scan ends.
func scanUntil(client clusterClient, o *outcome, left int) {
	for len(o.missed) > left {
		key, err := client("scan")
		o.count(err)
		if key == "" {
			return
		}
		delete(o.missed, key)
	}
}
