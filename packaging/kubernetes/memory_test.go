//go:build kubernetes

package kubernetes

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// These tests use all the CPU that they can get, so they run one at a time.
func TestFullMemory(t *testing.T) {
	for name, setup := range map[string]struct {
		values string
		port   string // reaches the pod itself
		resync func(*release)
	}{
		"cache":            {cache, port, nil},
		"replicated-cache": {replicated + "," + cache, port, resyncReplicas},
		"group-cache":      {group + "," + cache, localPort, resyncMembers},
		"group-noeviction": {group, localPort, resyncMembers},
	} {
		t.Run(name, func(t *testing.T) {
			r := install(t, currentChart, setup.values, backupToVolume)
			r.kubectl("create", "--filename=testdata/backups.yaml")
			r.startLoad()
			r.awaitFull()
			r.takeSnapshots(setup.port)
			r.runJob("backup", "Complete")
			r.logPeakMemory()
			if setup.resync != nil {
				setup.resync(r)
				r.logPeakMemory()
			}
		})
	}
}

// With a tier, a pod holds more values than its memory. It must also save them, and load them without its old tier.
func TestTierBeyondMemory(t *testing.T) {
	for name, setup := range map[string]struct{ values, port string }{
		"single": {single, port},
		"group":  {group, localPort},
	} {
		t.Run(name, func(t *testing.T) {
			r := install(t, currentChart, setup.values, "tier.enabled=true,tier.size=2Gi")
			r.writeBurst(2_000, 300e6)
			r.writeBurst(100_000, 400e6) // with the overwrites, about 440 MB stay
			r.takeSnapshots(setup.port)
			r.awaitCopies(setup.port, "before")
			keys := regexp.MustCompile(`db0:keys=\d+,`).FindString(r.awaitReply("db0:", r.address(service), "INFO"))
			r.logPeakMemory()

			r.delete("pod", pod(0))
			r.awaitReady()
			r.awaitCopies(setup.port, "after")
			info := r.awaitReply(keys, r.podIP(pod(0))+setup.port, "INFO", "keyspace", "tier")
			if cold, _ := strconv.Atoi(field(info, "tier_values")); cold == 0 {
				t.Error("no value is in the tier")
			}
			r.logPeakMemory()
		})
	}
}

// Large values cannot use the gaps that evicted small ones leave, so the server has to close them as fast as they open.
// Many writers also fill the buffers of replication.
func TestValuesGrowInFullCache(t *testing.T) {
	for name, setup := range map[string]struct{ values, port string }{
		"cache":            {cache, port},
		"replicated-cache": {replicated + "," + cache, port},
		"group-cache":      {group + "," + cache, localPort},
	} {
		t.Run(name, func(t *testing.T) {
			r := install(t, currentChart, setup.values)
			r.writeBurst(1_000, 400e6)
			if r.counter("evicted_keys") == 0 {
				t.Fatal("the small values have not filled the cache")
			}
			r.writeBurst(100_000, 1000e6)
			r.awaitCopies(setup.port, "after")
			r.logPeakMemory()
		})
	}
}

// The writes for a frozen replica must not get the primary killed, which install checks. The primary may move them to
// the disk or disconnect the replica. Either way, the replica must catch up afterwards.
func TestFrozenReplica(t *testing.T) {
	r := install(t, currentChart, replicated, cache, "livenessProbe.enabled=false")
	primary := r.address(service)
	// Until a replica has acknowledged its sync, the primary buffers writes for it on disk.
	r.awaitCopies(port, "before")
	acknowledged := regexp.MustCompile(`state=online,offset=[1-9]`)
	r.awaitTrue("both replicas have acknowledged", func() bool {
		return len(acknowledged.FindAllString(r.ask(primary, "INFO", "replication"), -1)) == 2
	})

	pid := r.serverPID(service + "-replica-0")
	r.check(syscall.Kill(pid, syscall.SIGSTOP))
	resume := sync.OnceFunc(func() { r.check(syscall.Kill(pid, syscall.SIGCONT)) })
	defer resume()
	r.writeBurst(100_000, 400e6)
	resume()
	r.awaitCopies(port, "after")
	r.logPeakMemory()
}

// awaitCopies writes a value, and waits until every pod returns it on the given port.
func (r *release) awaitCopies(port, value string) {
	r.awaitReply("OK", r.address(service), "SET", "marker", value)
	for _, pod := range r.pods() {
		r.awaitReply(value, r.podIP(pod)+port, "GET", "marker")
	}
}

// counter returns a field of INFO stats from the server that accepts writes.
func (r *release) counter(name string) int {
	n, err := strconv.Atoi(field(r.awaitReply(name, r.address(service), "INFO", "stats"), name))
	r.check(err)
	return n
}

// writeBurst writes total bytes of values from 50 clients, as fast as the servers allow.
func (r *release) writeBurst(valueSize, total int) {
	const clients = 50
	addr := r.address(service)
	var finished atomic.Int64
	for range clients {
		c := r.client(addr)
		go func() {
			defer finished.Add(1)
			defer c.close()
			for left := total / clients; left > 0 && r.Context().Err() == nil; {
				accepted := c.writeRandom(valueSize)
				if accepted {
					left -= bytesPerCommand
				}
			}
		}()
	}
	r.awaitTrue("all values are written", func() bool { return finished.Load() == clients })
}

// resyncReplicas forces a full sync of a replica whose memory is full, and then of an empty one.
func resyncReplicas(r *release) {
	full := r.podIP(service+"-replica-0") + port
	r.awaitReply("OK", full, "REPLICAOF", "NO", "ONE")
	r.awaitReply("OK", full, "REPLICAOF", pod(0), "6379")
	r.awaitReply("master_link_status:up", full, "INFO", "replication")
	r.delete("pod", service+"-replica-1")
	r.awaitReady()
}

// resyncMembers has a member catch up with its full volume, and then another one with an empty volume.
func resyncMembers(r *release) {
	r.delete("pod", r.leader())
	r.awaitReady()
	r.awaitGroup(3)
	r.loseVolume(r.leader())
}

// The control for TestFullMemory: if the server assumes more memory than the pod has, the same load must get the
// container killed.
func TestMemoryLimitIsEnforced(t *testing.T) {
	r := newRelease(t)
	r.deploy(currentChart, "maxmemory=1gb", "valkeyConfig=memory-limit 2gb")
	r.awaitReady()
	r.awaitReply(fmt.Sprintf("total_system_memory:%d\r", 256<<20), r.address(service), "INFO", "memory")
	r.startLoad()
	r.await("OOMKilled", r.crashes)
}

// startLoad writes as fast as the servers allow, until the test ends. The keys add up to 1,440 MB, so some writes add
// a key and others overwrite one.
func (r *release) startLoad() {
	for _, valueSize := range []int{200, 200, 2_000, 2_000, 20_000, 20_000, 100_000, 100_000} {
		c := r.client(r.address(service))
		go func() {
			defer c.close()
			for r.Context().Err() == nil {
				c.writeRandom(valueSize)
			}
		}()
	}
}

// writeRandom sends one randomMSET, and reports whether the server accepted it. After a failure it backs off,
// so that retries leave the CPU to a server that is full or restarting.
func (c *client) writeRandom(valueSize int) bool {
	_, err := c.do(randomMSET(valueSize)...)
	if err != nil {
		time.Sleep(100 * time.Millisecond)
	}
	return err == nil
}

const bytesPerCommand = 100_000

// randomMSET returns a command that writes bytesPerCommand of incompressible values.
func randomMSET(valueSize int) []string {
	const bytesPerValueSize = 360_000_000 // about twice the chart's maxmemory
	command, value := []string{"MSET"}, make([]byte, valueSize)
	for range bytesPerCommand / valueSize {
		rand.Read(value)
		key := fmt.Sprint(valueSize, ":", mathrand.N(bytesPerValueSize/valueSize))
		command = append(command, key, string(value))
	}
	return command
}

// awaitFull waits until the server rejects writes, or has evicted 100,000 keys.
func (r *release) awaitFull() {
	addr := r.address(service)
	r.awaitTrue("the server is full", func() bool {
		if r.crashes() != "" {
			r.FailNow() // install reports them
		}
		info := r.ask(addr, "INFO", "stats", "errorstats")
		evicted, _ := strconv.Atoi(field(info, "evicted_keys"))
		return evicted >= 100_000 || field(info, "errorstat_OOM") != ""
	})
}

// takeSnapshots has every server write an RDB file, and then rewrite its AOF or compact its quorum log. It reads the
// logs, because under this load one snapshot follows another, and INFO may never show an idle server.
func (r *release) takeSnapshots(port string) {
	for _, step := range []struct{ command, logged string }{
		{"BGSAVE SCHEDULE", "(?s)Background saving started.*DB saved on disk"},
		{"BGREWRITEAOF", "AOF rewrite finished successfully|Wrote the group's snapshot"},
	} {
		since := "--since-time=" + time.Now().Format(time.RFC3339)
		r.deleteAnyKey() // a group takes no snapshot without a new write, and a full one refuses the load's writes
		waiting := r.pods()
		r.awaitTrue(step.command+" has succeeded on all pods", func() bool {
			waiting = slices.DeleteFunc(waiting, func(pod string) bool {
				return regexp.MustCompile(step.logged).MatchString(r.kubectl("logs", pod, since))
			})
			for _, pod := range waiting {
				r.ask(r.podIP(pod)+port, strings.Fields(step.command)...) // rejected while one is running
			}
			return len(waiting) == 0
		})
	}
}

// deleteAnyKey makes a write that even a full server accepts.
func (r *release) deleteAnyKey() {
	const script = "return 'deleted ' .. server.call('DEL', server.call('RANDOMKEY'))"
	r.awaitReply("deleted 1", r.address(service), "EVAL", script, "0")
}

// logPeakMemory logs each server's peak RSS. The cgroup's own peak says little, because it includes the page cache.
func (r *release) logPeakMemory() {
	for _, pod := range r.pods() {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.serverPID(pod)))
		r.check(err)
		r.Logf("%s: %s", pod, regexp.MustCompile(`VmHWM:.*`).Find(status))
	}
}

// serverPID returns the process ID that a pod's server has on the node.
func (r *release) serverPID(pod string) int {
	id := strings.TrimPrefix(r.get("pod/"+pod, ".status.containerStatuses[0].containerID"), "containerd://")
	text, err := os.ReadFile("/run/containerd/io.containerd.runtime.v2.task/k8s.io/" + id + "/init.pid")
	r.check(err)
	pid, err := strconv.Atoi(string(text))
	r.check(err)
	return pid
}
