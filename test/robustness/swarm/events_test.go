package swarm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/test/harness"
)

// event is something that an operator does while the applications run.
type event struct {
	name   string
	happen func(*run)
	needs  condition
}

var events = []event{
	{"restart", (*run).restartOne, nil},
	{"handover", func(r *run) { r.handOver(r.anyShard()) }, (*plan).isReplicated},
	{"move", (*run).moveSlots, func(p *plan) bool { return p.isSharded() && mayRaiseLimit(p) }},
	{"snapshot", (*run).takeSnapshots, nil},
	{"slow script", (*run).runSlowScript, nil},
	{"new password", (*run).replacePasswords, with("users")},
	{"restore", func(r *run) { r.whilePaused(r.restoreInPlace) }, mayRaiseLimit},
	{"offload", (*run).offload, with("tier")},
}

func (r *run) anyShard() int { return int(r.choices.Uint64n(uint64(r.setup.shards))) }

func (r *run) restartOne() { r.restart(oneOf(r.choices, r.nodes()...)) }

// restart kills a server only if that cannot lose an acknowledged write.
func (r *run) restart(n *harness.Node) {
	var settings []string // what CONFIG REWRITE would keep
	if !r.setup.quorum {
		settings = append(settings, "maxmemory "+r.maxMemory)
	}
	if !r.setup.quorum && r.teamLimits != "" {
		settings = append(settings, "database-maxmemory "+r.teamLimits)
	}
	if r.setup.name == "replica" && n != r.primary(0) {
		settings = append(settings, "replicaof "+harness.Host+" "+clientPort(r.primary(0)))
	}

	n.AwaitSaves() // a former replica may still be writing its first AOF
	switch {
	case !r.setup.quorum && !r.has("AOF"):
		n.Shutdown("SAVE")
	case oneOf(r.choices, true, false):
		n.Shutdown()
	default:
		n.Kill()
	}
	n.Restart(settings...)
}

// moveSlots moves all applications of one shard to the other. It takes aligned blocks of slots, with their pages.
// The careless team stays, because a target rightly refuses more than its database holds.
func (r *run) moveSlots() {
	const block = 256
	blockOf := func(name string) int { return int(hashslot.Slot([]byte(hashTag(name)))) / block }
	movable := slices.DeleteFunc(slices.Clone(r.applications), func(a application) bool {
		return r.has("teams") && blockOf(a.name) == blockOf("careless team")
	})
	from := r.shardOf(hashTag(oneOf(r.choices, movable...).name))
	ranges := map[string]string{} // to a key in the range
	for _, a := range movable {
		if tag := hashTag(a.name); r.shardOf(tag) == from {
			first := blockOf(a.name) * block
			ranges[fmt.Sprint(first, first+block-1)] = tag
		}
	}
	source, target := r.primary(from), r.primary(1-from)
	list := strings.Join(slices.Sorted(maps.Keys(ranges)), " ")
	move := fmt.Sprintf("CLUSTER MIGRATESLOTS SLOTSRANGE %s NODE %s", list, target.Run("CLUSTER MYID").Text)
	switch reply := source.Ask(move); {
	case strings.Contains(reply.Text, "Raise maxmemory"): // a cluster of groups moves nothing into a full shard
		r.setLimits(ampleMemory, ampleTeamLimits)
		defer r.setLimits(r.usualMemory(), teamLimits)
		source.AwaitReply(move, "+OK")
	case !reply.IsOK():
		r.t.Fatalf("got %s for %s, want OK", reply, move)
	}
	for _, key := range ranges {
		source.AwaitReply("EXISTS "+key, "-MOVED")
	}
}

func (r *run) shardOf(key string) int {
	if r.primary(0).Try("EXISTS", key).Cause() == "MOVED" {
		return 1
	}
	return 0
}

func (r *run) takeSnapshots() {
	for _, line := range []string{"BGREWRITEAOF", "BGSAVE"} {
		for _, n := range r.nodes() {
			n.AwaitReply(line, "+Background")
		}
	}
	for _, n := range r.nodes() {
		n.AwaitSaves()
	}
}

func (r *run) offload() {
	for _, n := range r.nodes() {
		reply := n.Ask("DEBUG TIER COLD")
		mayFill := !r.keepsAllKeys() || r.has("container") || r.has("teams")
		isFull := mayFill && strings.Contains(reply.Text, "maximum size")
		if reply.IsError() && !isFull {
			r.t.Fatalf("port %s answers an offload with %s, want no error", n.Port, reply)
		}
	}
}

// runSlowScript keeps the leases waiting for longer than one of them lasts. It leaves them a time before which the
// script cannot have ended.
func (r *run) runSlowScript() {
	const millis = 3 * leaseMillis
	key := oneOf(r.choices, declaredKey, builtKey)
	script := "redis.call('SET', " + key + ", ARGV[1]) " + spin(millis)
	end := strconv.FormatInt(time.Now().UnixMilli()+millis, 10)
	primary := r.primary(r.shardOf(slowScriptEnd))
	primary.Await("room for the script", func() bool {
		reply := primary.Try("EVAL", script, "1", slowScriptEnd, end)
		if reply.IsError() && (reply.Cause() != "OOM" || !r.has("container")) {
			r.t.Fatalf("got %s for a slow script, want no error", reply)
		}
		return !reply.IsError()
	})
}
