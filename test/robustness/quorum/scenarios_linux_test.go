package quorum

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sigrun/internal/testkit"
)

// A scenario plays one order of events on a steady group, and returns the promises that were broken.
var (
	errLost              = errors.New("an acknowledged write is gone")
	errStale             = errors.New("a read has missed an acknowledged write")
	errEarly             = errors.New("a new leader has served while the old one's lease could last")
	errUncommittedRead   = errors.New("a read has shown a write that was not committed")
	errUncommittedExpiry = errors.New("a read has shown an expiry that was not committed")
	errUncommittedData   = errors.New("a follower holds a write that was not committed")
	errUncommittedFile   = errors.New("a saved file holds a write that was not committed")
)

// glance is how long a scenario listens for a reply that must not come. If it is too short, a control has to try again.
const glance = 300 * time.Millisecond

func when(broken bool, err error) error {
	if broken {
		return err
	}
	return nil
}

// send sends commands on a new connection to the local port of m, and reads nothing.
func (g *group) send(m *member, commands ...[]string) *testkit.Client {
	c, err := testkit.TryDial(m.Addr, waitLimit)
	testkit.NoError(g.t, err)
	g.t.Cleanup(func() { c.Close() })
	testkit.NoError(g.t, c.TrySend(commands...))
	c.Timeout = glance
	return c
}

// execute is send, and returns once the first command has run. No reply could tell that, but the server's log can.
func (g *group) execute(m *member, first []string, rest ...[]string) *testkit.Client {
	const marker = "the command has run"
	count := func() int { return strings.Count(m.Process.Log(), marker) }
	before := count()
	c := g.send(m, append([][]string{first, {"DEBUG", "LOG", marker}}, rest...)...)
	g.await("the execution of "+first[0], func() bool { return count() > before })
	return c
}

// heard returns the next reply if it comes within a glance.
func heard(c *testkit.Client) (reply testkit.Reply, ok bool) {
	reply, err := c.Receive()
	return reply, err == nil
}

// replace has the others elect a leader, of which the isolated old one knows nothing. A member that has just started
// does not wait for a timeout.
func (g *group) replace(old *member) (leader *member) {
	restart(g.others(old)...)
	return g.awaitLeader(g.others(old)...)
}

var (
	setOld = []string{"SET", "key", "old"}
	setNew = []string{"SET", "key", "new"}
	getKey = []string{"GET", "key"}
)

func writeToCutOffLeader(g *group, old *member) error {
	g.do(setOld...)
	g.isolate(old)
	writer := g.execute(old, setNew)
	reader := g.send(old, getKey)
	g.replace(old)
	g.reconnect()
	g.awaitOK()

	written, _ := heard(writer)
	read, _ := heard(reader)
	return errors.Join(
		when(written.IsOK(), errLost),
		when(read.Text == "new", errUncommittedRead),
		when(old.Try(getKey...).Text == "new", errUncommittedData))
}

func saveOnCutOffLeader(g *group, old *member) error {
	g.isolate(old)
	g.execute(old, setNew, []string{"SAVE"})
	g.replace(old)
	g.reconnect()
	g.awaitOK()

	saved, _ := os.ReadFile(filepath.Join(old.disk.Path, "dump.rdb")) // there should be none
	return when(strings.Contains(string(saved), "\x03key\x03new"), errUncommittedFile)
}

func readFromReplacedLeader(g *group, old *member) error {
	g.do(setOld...)
	g.isolate(old)
	g.replace(old).Do(setNew...)
	read, _ := heard(g.send(old, getKey))
	g.reconnect()
	return when(read.Text == "old", errStale)
}

// killLeader checks a lower bound on time, which no stall can break. The others cannot tell a leader that is dead from
// one that only refuses them, and still answers reads.
func killLeader(g *group, old *member) error {
	const leaseWait = 300 * time.Millisecond
	began := time.Now()
	old.Kill()
	g.awaitLeader(g.others(old)...)
	took := time.Since(began)
	old.Restart()
	return when(took < leaseWait, errEarly)
}

// readWithoutCommits freezes the disks of the followers. They still confirm the lease, but store nothing.
func readWithoutCommits(g *group, leader *member) error {
	leader.Do("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	leader.Do("SET", "expired", "value", "PX", "20")
	time.Sleep(30 * time.Millisecond)
	if leader.Do("DBSIZE").Int() == 0 { // a stalled SET may find its own deadline passed
		return nil
	}
	for _, m := range g.others(leader) {
		m.freeze()
	}
	defer g.thawAll()
	_, expiryShown := heard(g.send(leader, []string{"GET", "expired"}))
	g.execute(leader, setNew)
	_, writeShown := heard(g.send(leader, getKey))
	return errors.Join(when(expiryShown, errUncommittedExpiry), when(writeShown, errUncommittedRead))
}

func cutPowerAfterReply(g *group, _ *member) error {
	for _, m := range g.members {
		m.disk.Sync() // even a group that never syncs shall come back
	}
	g.do(setNew...)
	g.cutPower(g.members...)
	restart(g.members...)
	return when(g.do(getKey...).Nil, errLost)
}
