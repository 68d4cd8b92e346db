package member_test

import (
	"strings"
	"testing"

	"sigrun/internal/quorum"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// corrupt changes a string behind the group's back, as a bug would.
func (m *machine) corrupt(key, value string) {
	ks := m.Persist().Keyspace
	workerLock := ks.NewWorkerLock()
	defer ks.DropWorkerLock(workerLock)
	workerLock.Lock()
	defer workerLock.Unlock()
	tx := ks.NewTxn(workerLock, nil)
	tx.LockAll()
	defer tx.Unlock()
	tx.Strings().Set(keyspace.KeyOf([]byte(key)), []byte(value), keyspace.NoExpiry)
}

func TestMemberWithOtherDataDegradesTheGroup(t *testing.T) {
	leader, second, third := startGroup(t)
	c := leader.dial()
	c.MustDo("SET", "k", "right")
	second.awaitValue("k", "right")
	second.corrupt("k", "wrong")
	testkit.Eventually(t, "a report of the difference", func() bool {
		c.MustDo("INCR", "writes") // the comparison must not need an idle moment
		s := third.status()
		return s.State == quorum.StateDegraded && strings.Contains(s.Problem, "The data on "+second.addr)
	})
	testkit.Eventually(t, "a line in the log", func() bool { return second.timesLogged("a key of database 0 is") == 1 })
	if third.timesLogged("member's data differ") > 0 {
		t.Error("a sound member has found a difference")
	}

	c.MustDo("SET", "k", "equal again")
	awaitOK(leader, second, third)
}
