package container

import (
	"errors"
	"io"
	"os"
	"time"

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

// startGroup starts three members, each in a container of its own.
func startGroup(tr *trial) (group *harness.Group, leader *server) {
	boxes := repeat(3, func() *box { return tr.newBox(tr.limit) })
	var kinds []harness.Kind
	for _, b := range boxes {
		kinds = append(kinds, b.confine(tr.kind().With(harness.GroupSettings...)))
	}
	group = harness.StartGroup(tr, kinds...)
	for i, member := range group.Members {
		boxes[i].watch(tr.adopt(member.Node))
	}
	leader = boxes[0].server
	leader.ordinary = group.Members[0].Public.Dial()
	return group, leader
}
