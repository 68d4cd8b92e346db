//go:build kubernetes

package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// These scenarios run one at a time, because the pods of one already request half of a small node.

const (
	growJob   = "--selector=app.kubernetes.io/component=grow"
	shrinkPod = "--selector=job-name=" + service + "-shrink"

	secondShard = service + "-shard2"
	thirdShard  = service + "-shard3"
)

// shards returns the values of a cluster, or for 0 those of a plain group.
func shards(count int) string {
	return fmt.Sprint(group, ",dataStorage.keepPvc=false,quorum.shards=", count)
}

// cluster is a release under load.
type cluster struct {
	*release
	load   *load
	faults int
	// setupMoves are the moves from before the load.
	setupMoves int
	// These are by run_id, because a server counts only the moves since its start.
	received, cancelled map[string]int
}

func startCluster(t *testing.T, count int) *cluster {
	r := install(t, currentChart, shards(count))
	c := &cluster{release: r, received: map[string]int{}, cancelled: map[string]int{}}
	if count > 0 {
		c.awaitShards(count)
	}
	c.setupMoves, _ = c.countMoves()
	c.load = c.startClusterLoad()
	return c
}

// verify ends the load, and logs the counts.
func (c *cluster) verify() {
	c.Helper()
	lost, stale := c.load.finish(), c.load.stale.Load()
	moves, cancelled := c.countMoves()
	c.Logf("%d operations (%d more failed), %d moves (%d more cancelled), %d faults, lost %d, stale %d",
		c.load.operations.Load(), c.load.failed.Load(), moves-c.setupMoves, cancelled, c.faults, lost, stale)
	if lost > 0 || stale > 0 {
		c.Error("an acknowledged write was lost or duplicated, or a read was stale")
	}
}

// countMoves returns the totals so far. It misses the moves that a deleted pod has made since the previous call.
func (c *cluster) countMoves() (received, cancelled int) {
	for ip := range strings.FieldsSeq(c.kubectl("get", "pods", servers, "--output=jsonpath={.items[*].status.podIP}")) {
		info := c.ask(ip+localPort, "INFO", "server", "shards")
		id := field(info, "run_id")
		c.received[id], _ = strconv.Atoi(field(info, "shard_moves_received")) // a plain group has no such fields
		c.cancelled[id], _ = strconv.Atoi(field(info, "shard_moves_cancelled"))
	}
	for id := range c.received {
		received += c.received[id]
		cancelled += c.cancelled[id]
	}
	return received, cancelled
}

// atCoordinator repeats a command at the coordinator until its reply contains want.
func (c *cluster) atCoordinator(want string, command ...string) {
	c.Helper()
	c.awaitReply(want, c.address(pod(0)), command...)
}

// awaitGrowJob waits until the newest Job has the status "Complete" or "Failed", and returns its log.
func (c *cluster) awaitGrowJob(want string) string {
	c.Helper()
	var status string
	c.awaitTrue("the Job has ended", func() bool {
		status = jobEnd.FindString(c.kubectl("get", "jobs", growJob, "--output=jsonpath={..conditions[*].type}"))
		return status != ""
	})
	log := c.kubectl("logs", c.kubectl("get", "jobs", growJob, "--output=name"))
	if status != want {
		c.Fatalf("the Job is %s, want %s:\n%s", status, want, log)
	}
	return log
}

// awaitShards waits until exactly so many shards have pods, and share the slots evenly.
func (c *cluster) awaitShards(count int) {
	c.Helper()
	c.awaitGrowJob("Complete")
	c.awaitTrue("the surplus pods are gone", func() bool { return len(c.pods()) == 3*count })
	c.awaitReady()
	c.atCoordinator(fmt.Sprintf("shard_count:%d\r", count), "INFO", "shards")
	c.atCoordinator(fmt.Sprintf("shard_slots:%d\r", (16384+count-1)/count), "INFO", "shards")
	c.countMoves()
}

// resize changes the number of shards, and waits until every key takes writes again.
func (c *cluster) resize(count int) {
	c.Helper()
	c.run(c.upgrade(count, "--wait"))
	c.awaitShards(count)
	c.load.awaitProgress()
}

func (c *cluster) upgrade(count int, options ...string) *exec.Cmd {
	cmd := c.helmUpgrade(currentChart, shards(count))
	cmd.Args = append(cmd.Args, options...)
	return cmd
}

func (c *cluster) expectRefusal(count int, want string) {
	c.Helper()
	if out, err := c.upgrade(count).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		c.Fatalf("quorum.shards=%d: want an error with %q, got:\n%s", count, want, out)
	}
}

// slowMoves makes the present pods take a second for each key that they send, until the returned function is called.
func (c *cluster) slowMoves() (restore func()) {
	c.atCoordinator("OK", "CONFIG", "SET", "save", "") // or a pod would take as long to stop
	pods := c.pods()
	delay := func(microseconds string) {
		for _, pod := range pods {
			addr := c.get("service/"+pod, ".spec.clusterIP") + localPort
			c.awaitReply("OK", addr, "CONFIG", "SET", "rdb-key-save-delay", microseconds)
		}
	}
	delay("1000000")
	return func() { delay("0") }
}

func TestShardsFromPlainGroup(t *testing.T) {
	c := startCluster(t, 0)
	c.expectRefusal(3, "set quorum.shards to 1 first")
	plainClient := c.startWrites()
	c.run(c.upgrade(1, "--wait"))
	c.awaitGrowJob("Complete")
	c.awaitReady()
	c.atCoordinator("cluster_enabled:1", "INFO", "cluster")
	c.atCoordinator("OK", "SELECT", "15")
	c.atCoordinator("OK", "MSET", "a", "1", "b", "2")
	if _, wrong := plainClient.finish(); wrong > 0 {
		t.Fatalf("%d writes of a client without cluster support were lost or duplicated", wrong)
	}

	const uids = "--output=jsonpath={.items[*].metadata.uid}"
	coordinator := c.kubectl("get", "pods", "--selector=app.kubernetes.io/component=primary", uids)
	c.run(c.upgrade(3))
	if log := c.awaitGrowJob("Failed"); !strings.Contains(log, "cluster-cross-slot no") {
		t.Fatalf("the Job does not name the step that is missing:\n%s", log)
	}
	c.atCoordinator("OK", "CONFIG", "SET", "cluster-cross-slot", "no")
	c.resize(3)
	c.checkMetrics()
	c.expectRefusal(0, "cannot become a plain group")

	c.resize(2)
	c.kubectl("get", "pvc", "data-"+thirdShard+"-0") // although keepPvc is off
	if c.kubectl("get", "pods", "--selector=app.kubernetes.io/component=primary", uids) != coordinator {
		t.Error("resizing has restarted pods of the coordinator")
	}
	c.verify()
}

func TestShardsConversionRolledBack(t *testing.T) {
	c := startCluster(t, 0)
	c.run(c.upgrade(1, "--wait", "--wait-for-jobs"))
	c.awaitReady()
	c.run(c.command("helm", "rollback", "cache"))
	c.awaitReady()
	c.atCoordinator("cluster_enabled:0", "INFO", "cluster")
	c.verify()
}

// The first rollback comes while the Job of the upgrade still runs, and that Job must not take its shard back.
func TestShardsRolledBack(t *testing.T) {
	c := startCluster(t, 2)
	restore := c.slowMoves()
	c.run(c.upgrade(3))
	c.atCoordinator("rdb_bgsave_in_progress:1", "INFO", "persistence")
	c.atCoordinator("OK", "QUORUM", "SHARD", "PAUSE", "3600") // after the first of two moves
	restore()
	c.awaitReply("shard_moves_received:1", c.address(thirdShard+"-0"), "INFO", "shards")
	rollback := c.command("helm", "rollback", "cache", "1")
	c.start(rollback)
	c.faults++
	c.awaitGrowJob("Failed")
	c.atCoordinator("state=draining", "INFO", "shards")
	c.countMoves()
	c.atCoordinator("OK", "QUORUM", "SHARD", "PAUSE", "0")
	c.check(rollback.Wait())
	c.awaitShards(2)
	c.load.awaitProgress()

	c.run(c.command("helm", "rollback", "cache", "2")) // the third shard comes back with its old volumes
	c.awaitShards(3)
	c.verify()
}

func TestShardsHookInterrupted(t *testing.T) {
	c := startCluster(t, 2)
	c.atCoordinator("OK", "QUORUM", "SHARD", "PAUSE", "3600")
	for _, way := range []struct {
		name, timeout string
		interrupt     func(helm *os.Process)
	}{
		{"a timeout", "20s", func(*os.Process) {}},
		{"Ctrl-C", "5m", func(helm *os.Process) { c.check(helm.Signal(os.Interrupt)) }},
		{"the loss of the hook's pod", "5m", func(*os.Process) { c.delete("pods", shrinkPod) }},
	} {
		helm := c.upgrade(1, "--timeout="+way.timeout)
		c.start(helm)
		c.atCoordinator("state=draining", "INFO", "shards")
		way.interrupt(helm.Process)
		c.faults++
		if helm.Wait() == nil {
			t.Fatalf("the upgrade has succeeded in spite of %s", way.name)
		}
		c.load.awaitProgress()
		c.resize(2) // the old count cancels the removal
	}

	// This time the slots are on their way, and the upgrade is repeated.
	restore := c.slowMoves()
	c.atCoordinator("OK", "QUORUM", "SHARD", "PAUSE", "0")
	helm := c.upgrade(1)
	c.start(helm)
	c.awaitReply("rdb_bgsave_in_progress:1", c.address(secondShard+"-0"), "INFO", "persistence")
	c.delete("pods", shrinkPod)
	c.faults++
	if helm.Wait() == nil {
		t.Fatal("the upgrade has succeeded without its hook")
	}
	restore()
	c.resize(1)
	c.verify()
}

func TestShardsHookSkipped(t *testing.T) {
	c := startCluster(t, 2)
	c.run(c.upgrade(1, "--no-hooks"))
	c.faults++
	c.awaitTrue("the second shard is gone", func() bool { return len(c.pods()) == 3 })
	c.atCoordinator("shard 2 is down", "INFO", "shards")
	c.awaitReply("OK", c.address(c.leader()), "SET", "b", "in a slot of the coordinator")
	c.run(c.upgrade(1)) // the hook does not wait for a shard that has been deleted

	c.resize(2)
	c.verify()
}

// An upgrade must be able to repair a release whose servers do not answer.
func TestShardsHookPassesWithoutServers(t *testing.T) {
	c := startCluster(t, 2)
	c.kubectl("scale", "statefulsets", servers, "--replicas=0")
	c.faults++
	c.awaitTrue("all pods are gone", func() bool { return len(c.pods()) == 0 })
	c.run(c.upgrade(2, "--force-conflicts"))
	c.awaitShards(2)
	c.verify()
}

func TestShardsClaimsLostDuringMove(t *testing.T) {
	c := startCluster(t, 1)
	c.atCoordinator("OK", "CONFIG", "SET", "cluster-cross-slot", "no")
	restore := c.slowMoves()
	c.run(c.upgrade(2))
	for _, shard := range []string{secondShard, service} { // the target, and then the source
		c.atCoordinator("rdb_bgsave_in_progress:1", "INFO", "persistence")
		info := c.awaitReply("quorum_state:ok", c.address(shard+"-0"), "INFO", "quorum")
		leader, _, _ := strings.Cut(field(info, "quorum_leader"), ".")
		c.countMoves()
		c.delete("pvc/data-"+leader, "pod/"+leader)
		c.faults++
		c.atCoordinator("shard_slots_to_move:8192", "INFO", "shards") // or the move has ended before the fault
	}
	restore()
	c.awaitShards(2)
	c.verify()
}

func TestShardsFlushIsUndone(t *testing.T) {
	values := shards(2) + "," + backupToVolume + ",backup.follow=true"
	c := startCluster(t, 2)
	c.kubectl("create", "--filename=testdata/backups.yaml")
	c.deploy(currentChart, values)
	c.await("Backed up", func() string { return c.tryKubectl("logs", archiver) })
	c.load.finish() // the load's last writes are only in archive segments
	for _, shard := range []string{service, secondShard} {
		c.awaitReply("OK", c.address(shard+"-0"), "FLUSHALL")
	}
	if c.load.countLost() == 0 {
		t.Fatal("the flushes have deleted nothing")
	}

	flush := regexp.MustCompile(`([0-9a-f]+-\d+) .*FLUSHALL`)
	var flushes [][]string
	c.awaitTrue("the archive has both flushes", func() bool {
		log := c.tryKubectl("exec", archiver, "--", "sigrun", "backup", "log", "/data", "--command", "FLUSHALL")
		flushes = flush.FindAllStringSubmatch(log, -1)
		return len(flushes) == 2
	})
	options := fmt.Sprintf("{--replace,--before=%s,--before=%s}", flushes[0][1], flushes[1][1])
	c.deploy(currentChart, values, "backup.restore.extraArgs="+options)
	c.runJob("restore", "Complete")
	if lost := c.load.countLost(); lost > 0 {
		t.Errorf("the restore lacks %d acknowledged writes", lost)
	}
}
