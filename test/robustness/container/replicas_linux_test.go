package container

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// slowSync plays a new replica that reads half as fast as the ordinary client writes.
func slowSync(tr *trial) {
	s := tr.start().fill()
	replica := s.connect()
	replica.MustDo("REPLCONF", "capa", "eof", "capa", "psync2")
	replica.Send("PSYNC", "?", "-1")
	for range 150 {
		s.overwrite(2 * mb)
		testkit.NoError(tr, replica.Conn().SetReadDeadline(time.Now().Add(50*time.Millisecond)))
		_, err := io.CopyN(io.Discard, replica.Conn(), mb)
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			s.noteClosed("replicas", err)
			break
		}
	}
	s.ExpectNumber("sync_full", 1)
}

// frozenReplica stops a replica that was up to date, for 15 seconds' worth of writes.
func frozenReplica(tr *trial) {
	s := tr.start().fill()
	replica := s.addReplica()
	s.overwrite(rate * 3 / 2)
	replica.Process.Pause()
	s.overwrite(15 * rate)
	replica.Process.Resume()
	s.expectCopy(replica)
}

// stalledReplicas lets hundreds of replicas continue the stream, and read none of it. They share one copy,
// which fits.
func stalledReplicas(tr *trial) {
	s := tr.start().fill()
	s.addReplica() // only then is there a backlog
	info := s.Info("replication")
	for range 300 {
		s.connect().Send("PSYNC", info["master_replid"], fmt.Sprint(atoi(info["master_repl_offset"])+1))
		s.write([]string{"PING"})
	}
	const size = 500_000
	s.send(12*mb, size, 10*fillRate, func() []string { return []string{"SET", "large", noise(size)} })
	s.ExpectNumber("evicted_clients", 0)
}

// resync makes a full server the replica of another, so that it has to replace all its data.
func resync(tr *trial) {
	primary, replica := tr.startOutside().fill(), tr.start().fill()
	replica.ReplicaOf(primary.Port)
	primary.overwriteUntil("the sync", func() bool { return replica.Replicates(primary.Node) })
	primary.overwrite(2 * rate)
	primary.expectCopy(replica)
}

// addReplica returns a replica that is up to date, and has no container.
func (s *server) addReplica() *server {
	replica := s.tr.startOutside()
	replica.ReplicaOf(s.Port)
	replica.AwaitOffsetOf(s.Node)
	return replica
}

// expectCopy waits until the only replica has the server's data. Each sync after its first follows a drop.
func (s *server) expectCopy(replica *server) {
	fleet := harness.Fleet{Primary: s.Node, Replicas: []*harness.Node{replica.Node}}
	fleet.Converge()
	s.noteDrops("replicas", s.Number("sync_full")+s.Number("sync_partial_ok")-1)
}

// largeTransaction has a script move jobs of a tenth of the container. A replica has to take that as one transaction,
// and so does the next start.
func largeTransaction(tr *trial) {
	const jobSize = 1000
	const move = "for i = 1, ARGV[1] do server.call('RPUSH', 'done', server.call('LPOP', 'jobs')) end"
	s := tr.start(aof.setting, "auto-aof-rewrite-percentage 0")
	replica := tr.start()
	replica.ReplicaOf(s.Port)
	replica.AwaitOffsetOf(s.Node)
	s.send(tr.maxMemory()*4/5, jobSize, fillRate, func() []string { return []string{"RPUSH", "jobs", noise(jobSize)} })
	s.expectCopy(replica)
	s.write([]string{"EVAL", move, "0", fmt.Sprint(tr.limit / 10 / jobSize)})
	s.expectCopy(replica)

	digest := aof.persisted(s)
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
	s.expectDigest(digest)
}

// quorum overwrites in a group.
func quorum(tr *trial) {
	group, leader := startGroup(tr)
	leader.fill().overwrite(5 * rate)
	group.Converge()
}

// frozenFollower stops a follower for eight seconds' worth of writes, and lets it catch up under more.
func frozenFollower(tr *trial) {
	group, leader := startGroup(tr)
	follower := group.Followers()[0].Process
	leader.fill()
	follower.Pause()
	leader.overwrite(8 * rate)
	follower.Resume()
	leader.overwrite(5 * rate)
	group.Converge()
}

// rejoin restarts a follower while clients write values of all sizes as fast as they can. The follower then applies a
// long log, whose values do not fit the gaps that the evicted ones leave.
func rejoin(tr *trial) {
	group, leader := startGroup(tr)
	sizes := []int{200, 200, 2_000, 2_000, 20_000, 20_000, commandSize, commandSize}
	leader.writeAtOnce(group, sizes, 2*tr.limit)
	follower := group.Followers()[0]
	follower.Kill()
	leader.writeAtOnce(group, sizes, tr.limit/2)
	follower.Restart()
	leader.writeAtOnce(group, sizes, 2*tr.limit)
	group.Converge()
}

// manyWriters has 200 clients replace a group's values with large ones, while the leader saves. Their writes must not
// add up to one batch that is too large for the members. The leader may close some of the clients.
func manyWriters(tr *trial) {
	group, leader := startGroup(tr)
	leader.fill().mayCloseWriters = true
	saver := leader.connect()
	tr.every(time.Second, func() { _, _ = saver.TryDo("BGSAVE") }) // refused while the last save is running
	leader.writeAtOnce(group, slices.Repeat([]int{commandSize}, 200), 2*tr.limit)
	group.Converge()
}

// growingWrites sends ever larger writes to a full group, until the leader refuses them. The followers cannot refuse,
// and have to live through all that the leader accepts.
func growingWrites(tr *trial) {
	group, leader := startGroup(tr)
	leader.fill()
	step := tr.limit / 64
	for name, requests := range largeWrites {
		size := step
		for ; size < tr.limit/2 && leader.accepts(group, requests(size)); size += step {
			group.Converge()
			leader.write([]string{"DEL", "large"})
			leader.topUp()
		}
		group.Converge()
		for _, s := range tr.servers { // a leader that has taken a script back has closed all clients
			s.ordinary = s.connect()
		}
		leader.ordinary = group.Members[0].Public.Dial()
		if size == step || size >= tr.limit/2 {
			tr.Errorf("the leader's limit for a %s is at %d MiB", name, size/mb)
		}
	}
}

// largeWrites has the ways to make one unit of about size bytes of effects.
var largeWrites = map[string]func(size int) [][]string{
	"value": func(size int) [][]string {
		return [][]string{{"SET", "large", strings.Join(repeat(size/mb, func() string { return noise(mb) }), "")}}
	},
	"script": func(size int) [][]string { return [][]string{overwritingScript(size)} },
	"transaction of scripts": func(size int) [][]string {
		scripts := repeat(size/mb, func() []string { return overwritingScript(mb) })
		return slices.Concat([][]string{{"MULTI"}}, scripts, [][]string{{"EXEC"}})
	},
}

func overwritingScript(size int) []string {
	const source = "for i = 1, ARGV[1] do server.call('SET', 'part', ARGV[2]) end"
	return []string{"EVAL", source, "0", fmt.Sprint(size / valueSize), noise(valueSize)}
}

// accepts sends requests to a group's leader, and returns false if they are refused for lack of memory.
func (s *server) accepts(group *harness.Group, requests [][]string) bool {
	c := group.Members[0].Public.Dial()
	defer c.Close()
	replies, err := c.TryPipeline(requests...)
	if err != nil {
		s.noteClosed("large writers", err)
		return false
	}
	last := replies[len(replies)-1]
	isRefused := last.Cause() == "OOM"
	if last.IsError() && !isRefused {
		s.tr.Fatalf("a large write got %s", last)
	}
	_, _ = c.TryDo("PING") // waits for a leader that steps down
	return !isRefused
}

// commandSize is how many bytes of values each command of writeAtOnce has.
const commandSize = 100_000

// writeAtOnce writes total bytes to a group, from one client for each size of value. Some writes overwrite a key.
func (s *server) writeAtOnce(group *harness.Group, sizes []int, total int) {
	var writers []func()
	for _, size := range sizes {
		c, random := group.Members[0].Public.Dial(), rng.New(s.random.Uint64())
		writers = append(writers, func() {
			defer c.Close()
			for range total / len(sizes) / commandSize {
				command := []string{"MSET"}
				for range commandSize / size {
					key := fmt.Sprint(size, ":", random.Uint64n(uint64(s.tr.limit/size)))
					command = append(command, key, noise(size))
				}
				reply, err := c.TryDo(command...)
				if err != nil && s.mayCloseWriters {
					s.noteClosed("writers", err)
					return
				}
				isFull := s.tr.policy == noEviction && reply.Cause() == "OOM"
				if err != nil || reply.IsError() && !isFull {
					s.tr.Errorf("a writer got %.200q, %v", reply.Raw, err)
					return
				}
			}
		})
	}
	s.Await("the writers", s.tr.beside(writers...))
}

// startGroup starts three members, each in a container of its own.
func startGroup(tr *trial) (group *harness.Group, leader *server) {
	boxes := repeat(3, func() *box { return tr.newBox(tr.limit) })
	var kinds []harness.Kind
	for _, b := range boxes {
		kinds = append(kinds, b.Confine(tr.kind().With(harness.GroupSettings...)))
	}
	group = harness.StartGroup(tr, kinds...)
	for i, member := range group.Members {
		boxes[i].watch(tr.adopt(member.Node))
	}
	leader = boxes[0].server
	leader.ordinary = group.Members[0].Public.Dial()
	return group, leader
}
