package member_test

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// Deleting a snapshot of some gigabytes takes seconds.
func TestWritesDoNotWaitForTheDeletionOfASnapshot(t *testing.T) {
	leader, second, third := startGroup(t)
	third.hangDisk()
	deletion := second.stallOn(vfs.OpRemove, "snapshot-")
	second.takeSnapshot()
	testkit.Eventually(t, "the deletion", deletion.begun.Load)
	leader.dial().MustDo("SET", "k", "v")

	deletion.end()
	testkit.Eventually(t, "a single snapshot", func() bool {
		files, err := filepath.Glob(filepath.Join(second.dir, member.DirName, "snapshot-*"))
		return err == nil && len(files) == 1
	})
}

func TestSnapshotIsInProgressUntilTheLogHasIt(t *testing.T) {
	_, second, _ := startGroup(t)
	naming := second.stallOn(vfs.OpRename, "snapshot-")
	second.takeSnapshot()
	testkit.Eventually(t, "the naming of the file", naming.begun.Load)
	if !second.status().Snapshotting {
		t.Error("a draft counts as a finished snapshot")
	}
	naming.end()
	testkit.Eventually(t, "the end of the snapshot", func() bool { return !second.status().Snapshotting })
}

// The next leader sends its own snapshot, which needs the bandwidth and the disk space.
func TestTransferEndsWithItsTerm(t *testing.T) {
	leader, _, third := startGroup(t)
	leader.dial().MustDo("SET", "k", testkit.Noise(1, 2*quorum.DefaultEntrySize))
	leader.takeSnapshot()
	testkit.Eventually(t, "a large snapshot", func() bool {
		return leader.status().SnapshotSize > quorum.DefaultEntrySize
	})
	crash(third.Server)
	third.dir = t.TempDir()
	transfer := third.stallOn(vfs.OpWrite, "draft-")
	third.start()
	testkit.Eventually(t, "the transfer", transfer.begun.Load)
	testkit.Eventually(t, "a report of its progress", func() bool {
		return slices.ContainsFunc(leader.status().Members, func(m quorum.MemberStatus) bool {
			return m.Addr.Client() == third.addr && !m.Voter && m.Downloaded > 0
		})
	})

	admin, term := leader.dialLocal(), leader.status().Term
	testkit.Eventually(t, "a handover", func() bool { return admin.Do("FAILOVER").IsOK() })
	testkit.Eventually(t, "the next term", func() bool { return third.status().Term > term })
	transfer.end()
	testkit.Eventually(t, "the end of the transfer", func() bool {
		return third.timesLogged("does not expect a snapshot from that leader") > 0
	})
	awaitOK(third)
}

func TestMemberInItsLastSaveTakesNoWork(t *testing.T) {
	leader, second, _ := startGroup(t)
	save := second.stallOn(vfs.OpSync, "temp-")
	closed := make(chan error, 1)
	go func() { closed <- second.SaveAndClose() }()
	testkit.Eventually(t, "the last save", save.begun.Load)

	if c, err := net.Dial("tcp", second.addr); err == nil {
		_ = c.Close()
		t.Error("the member accepted a new client during its final save")
	}
	testkit.Eventually(t, "the leader to hear of it", func() bool {
		return slices.ContainsFunc(leader.status().Members, func(m quorum.MemberStatus) bool { return m.Stopping })
	})
	host, port, _ := strings.Cut(second.addr, ":")
	if leader.dialLocal().Do("FAILOVER", "TO", host, port).IsOK() {
		t.Error("the leader accepted FAILOVER to a member that is shutting down")
	}
	save.end()
	testkit.NoError(t, <-closed)
}

func TestLeaderHandsOverDuringItsLastSave(t *testing.T) {
	leader, second, third := startGroup(t)
	crash(second.Server)
	crash(third.Server)
	testkit.Eventually(t, "no successor", func() bool { return leader.status().VotersUp == 1 })
	save := leader.stallOn(vfs.OpWrite, "temp-")
	closed := make(chan error, 1)
	go func() { closed <- leader.SaveAndClose() }()
	testkit.Eventually(t, "the last save", save.begun.Load)

	second.start()
	testkit.Eventually(t, "a successor", func() bool {
		s := second.status()
		return s.Served && s.Leader.Client() == second.addr
	})
	second.dial().MustDo("SET", "k", "v")
	save.end()
	testkit.NoError(t, <-closed)
}

func TestRescueDoesNotWaitForASyncOfTheMark(t *testing.T) {
	leader, second, _ := startGroup(t)
	markSync := second.stallOn(vfs.OpSync, "mark")
	leader.dial().MustDo("SET", "k", "v")
	testkit.Eventually(t, "a sync of the mark", markSync.begun.Load)
	testkit.NoError(t, os.Rename(filepath.Join(second.dir, member.DirName), filepath.Join(second.dir, "elsewhere")))
	testkit.NoError(t, second.Group().Rescue(t.Context()))
	_, err := os.Stat(filepath.Join(second.dir, quorum.RescueFile))
	testkit.NoError(t, err)
}
