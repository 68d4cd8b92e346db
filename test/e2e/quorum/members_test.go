package quorum

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

func TestLostOrDamagedMemberRejoins(t *testing.T) {
	g := startThree(t)
	leader := g.Leader()
	workload.New(t).Write(leader.Public)
	takeSnapshot(leader)
	leader.Do("SET", "after", "the snapshot")
	for name, destroy := range map[string]func(m *harness.Member){
		"wiped":    (*harness.Member).Wipe,
		"segment":  func(m *harness.Member) { flipByte(t, m, "segment-*.wal") },
		"snapshot": func(m *harness.Member) { flipByte(t, m, "snapshot-*.rdb") },
	} {
		victim := g.Followers()[0]
		victim.Shutdown()
		destroy(victim)
		since := len(victim.Process.Log())
		victim.Restart()
		victim.Await("its return after "+name, func() bool {
			return strings.Contains(victim.Process.Log()[since:], "Installed the leader's snapshot")
		})
		g.Settle()
		converge(g)
	}
}

// flipByte damages the first file of a member that matches a pattern.
func flipByte(t *testing.T, m *harness.Member, pattern string) {
	paths, err := filepath.Glob(filepath.Join(m.Dir, "quorum", pattern))
	testkit.NoError(t, err)
	content, err := os.ReadFile(paths[0])
	testkit.NoError(t, err)
	content[40] ^= 1
	testkit.NoError(t, os.WriteFile(paths[0], content, 0o600))
}

func TestAddAndRemove(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, leaving := g.Leader(), g.Members[1]
	through := g.Members[2].Public
	through.Do("SET", "k", "v")
	joining := g.Plan(harness.Sigrun)
	joining.Start()
	joining.Process.WaitLog("run QUORUM ADD " + joining.Listed)

	through.Expect("-ERR a member has this address already", "QUORUM", "ADD", leaving.Listed)
	through.Expect("-ERR \"nonsense\" is not of the form", "QUORUM", "ADD", "nonsense")
	through.Expect("-ERR no member has this address", "QUORUM", "REMOVE", joining.Public.Addr)
	through.Expect("-ERR this is the leader's address", "QUORUM", "REMOVE", leader.Public.Addr)
	through.Do("QUORUM", "ADD", joining.Listed)
	joining.AwaitField("quorum_voters_up", "4")
	joining.Expect("$1\r\nv", "GET", "k")

	through.Do("QUORUM", "REMOVE", leaving.Public.Addr)
	leaving.Kill()
	g.Members = slices.DeleteFunc(g.Members, func(m *harness.Member) bool { return m == leaving })
	g.Settle()
	leader.ExpectNumber("quorum_voters", 3)
	replaceLeader(g).Expect("$1\r\nv", "GET", "k")
}

func TestGroupThatCannotLoseAMemberIsNotOK(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader := g.Leader()
	for i, leaving := range g.Followers() {
		leader.Do("QUORUM", "REMOVE", leaving.Public.Addr)
		leaving.Kill()
		leader.AwaitField("quorum_voters_up", strconv.Itoa(2-i))
		if state := leader.Field("quorum_state"); state != "degraded" {
			t.Fatalf("the state is %s after %d removals, want degraded", state, i+1)
		}
	}
	leader.AwaitReply("INFO quorum", "Add a member with QUORUM ADD")
}

func TestAddingAnAliasOfAMemberIsExplained(t *testing.T) {
	g := startThree(t)
	alias := strings.Replace(g.Members[1].Listed, harness.Host, "localhost", 1)
	g.Leader().Do("QUORUM", "ADD", alias)
	g.Leader().AwaitReply("INFO quorum", "Run QUORUM REMOVE "+alias)
	g.Leader().Do("QUORUM", "REMOVE", alias)
	g.Settle()
}

func TestRecoverAfterTwoDisksAreLost(t *testing.T) {
	g := startThree(t)
	survivor := g.Members[2]
	g.Leader().Do("SET", "k", "v")
	g.Leader().Do("CONFIG", "SET", "timeout", "1234")
	survivor.AwaitReply("CONFIG GET timeout", "1234")
	survivor.Expect("-ERR the group has a leader", "QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	oldID := survivor.Field("master_replid")
	for _, m := range []*harness.Member{g.Members[1], g.Members[0]} {
		m.Kill()
		m.Wipe()
	}
	g.Members[0].Restart()
	g.Members[1].Restart()
	g.Members[0].Process.WaitLog("run QUORUM RECOVER ACCEPT-DATA-LOSS")
	survivor.AwaitField("quorum_state", "no-leader")
	survivor.AwaitReply("INFO quorum", "run QUORUM RECOVER ACCEPT-DATA-LOSS")

	survivor.Expect("-ERR QUORUM RECOVER creates", "QUORUM", "RECOVER", "now")
	g.Members[0].Expect("-ERR this member has none", "QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	survivor.Do("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	survivor.Expect(":1", "INCR", "n")
	g.Settle()
	g.Members[0].Public.Expect("$1\r\nv", "GET", "k")
	g.Members[0].AwaitReply("CONFIG GET timeout", "1234")
	g.Converge()
	if survivor.Field("master_replid") == oldID {
		t.Error("the new group has the replication ID of the old one")
	}
}

func TestMistakesGetAMessageAndChangeNothing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		setting func(g *harness.Group) string
		message string
	}{
		"secret": {
			func(*harness.Group) string { return "quorum-secret another-" + harness.GroupSecret },
			"Give all members the same quorum-secret",
		},
		"list": {
			func(g *harness.Group) string { return "quorum-members " + g.List() + " 127.0.0.1:1" },
			"A new group needs the same list",
		},
		"databases": {func(*harness.Group) string { return "databases 4" }, "Make them the same"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := harness.PlanGroup(t, harness.Sigrun, harness.Sigrun)
			g.Members[0].Start()
			g.Members[1].Start(c.setting(g))
			for _, m := range g.Members {
				m.AwaitReply("INFO quorum", c.message)
				m.Process.WaitLog(c.message)
				m.AwaitField("quorum_state", "forming")
				if files, _ := filepath.Glob(filepath.Join(m.Dir, "quorum", "s*")); len(files) > 0 {
					t.Errorf("%s has written %v, want no files", m.Listed, files)
				}
			}
		})
	}
}

func TestDirectoryOfAnotherGroupIsRefused(t *testing.T) {
	g := startThree(t)
	g.Leader().Do("SET", "earlier", "1")
	g.Converge()
	victim, earlier := g.Members[2], t.TempDir()
	takeSnapshot(victim)
	for _, m := range g.Members {
		m.Kill()
	}
	testkit.NoError(t, os.CopyFS(earlier, os.DirFS(filepath.Join(victim.Dir, "quorum"))))
	for _, m := range g.Members {
		m.Wipe()
	}
	for _, m := range g.Members {
		m.Restart()
	}
	g.Settle()

	victim.Shutdown()
	victim.Wipe()
	testkit.NoError(t, os.CopyFS(filepath.Join(victim.Dir, "quorum"), os.DirFS(earlier)))
	victim.Restart()
	victim.Process.WaitLog("belongs to another group")
	g.Members[0].Process.WaitLog("belongs to another group")
	g.Members[0].Public.Expect(":0", "EXISTS", "earlier")
	victim.AwaitReply("EXISTS earlier", ":1")
}

func TestStartRefusesSettingsThatWouldHideTheGroup(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	m := harness.StartGroup(t, harness.Sigrun).Leader()
	m.Do("SET", "k", "v")
	m.Shutdown()
	member := []string{"quorum-members " + m.Listed, "quorum-secret " + harness.GroupSecret}
	for message, settings := range map[string][]string{
		"but quorum-members is not set":      nil,
		"quorum-members needs quorum-secret": member[:1],
		"at least 32 random characters":      {member[0], "quorum-secret short"},
		"but quorum-members does not list":   {"quorum-members 127.0.0.1:1", member[1]},
		"is not of the form host:port":       {"quorum-members nonsense", member[1]},
		"is not allowed in a replica":        append(slices.Clone(member), "replicaof 127.0.0.1 1"),
		"databases 4\": change them back":    append(slices.Clone(member), "databases 4"),
	} {
		program := testkit.Program{Name: "Sigrun", Command: harness.Sigrun.Command(t), Dir: m.Dir}
		if s, err := program.TryStart(t, harness.Options(t, settings...)...); err == nil {
			t.Errorf("%q: the server started, want a refusal", settings)
			s.Kill9()
		} else if !strings.Contains(s.Log(), message) {
			t.Errorf("%q: the log lacks %q", settings, message)
		}
	}
}

func TestFounderBringsItsFiles(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, appendOnly := range []string{"no", "yes"} {
		t.Run("appendonly "+appendOnly, func(t *testing.T) {
			t.Parallel()
			old := harness.Valkey.OrSigrun().Start(t, "appendonly "+appendOnly)
			old.Do("SET", "saved", "1")
			old.Do("SAVE")
			old.Do("RPUSH", "later", "a", "b")
			if appendOnly == "no" {
				old.Do("SAVE")
			}
			want := old.Digest()
			old.Shutdown("NOSAVE")

			k := harness.Sigrun.With("appendonly " + appendOnly)
			g := harness.PlanGroup(t, k, k, k)
			testkit.NoError(t, os.CopyFS(g.Members[0].Dir, os.DirFS(old.Process.Dir)))
			for _, m := range g.Members {
				m.Start()
			}
			g.Settle()
			restartAll(g)
			g.Converge()
			g.Leader().Expect("+"+want, "DEBUG", "DIGEST")
			g.Leader().ExpectNumber("aof_rewrites", 0)
			if _, err := os.Stat(filepath.Join(g.Members[1].Dir, "appendonlydir")); err == nil {
				t.Error("a member writes an AOF")
			}
		})
	}
}

// Members write no AOF, so one in dir dates from before the group.
func TestRestoreDoesNotPreferAnOutdatedAOF(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	old := harness.Sigrun.Start(t, "appendonly yes")
	old.Do("SET", "k", "before the group")
	old.Shutdown("NOSAVE")
	backup := harness.Sigrun.Start(t)
	backup.Do("SET", "k", "backup")
	backup.Shutdown("SAVE")

	k := harness.Sigrun.With("appendonly yes")
	g := harness.PlanGroup(t, k, k, k)
	founder := g.Members[0]
	testkit.NoError(t, os.CopyFS(founder.Dir, os.DirFS(old.Process.Dir)))
	aofFiles, err := filepath.Glob(filepath.Join(founder.Dir, "appendonlydir", "*"))
	testkit.NoError(t, err)
	for _, path := range aofFiles {
		testkit.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour)))
	}
	testkit.NoError(t, os.Rename(filepath.Join(backup.Process.Dir, "dump.rdb"), filepath.Join(founder.Dir, "dump.rdb")))
	for _, m := range g.Members { // the founder loads nothing before the last one has started
		m.Start()
	}
	founder.Process.WaitLog("is newer than the AOF, and their data differs")
	harness.Await(t, "the founder's exit", founder.Process.Exited)

	founder.Restart("appendonly no")
	g.Settle()
	g.Leader().Expect("$6\r\nbackup", "GET", "k")
}

// Both the RDB file of SAVE and a member's own snapshot are backups that any server can load.
func TestBackups(t *testing.T) {
	g := startThree(t)
	follower := g.Followers()[0]
	g.Leader().Do("HSET", "h", "f", "v")
	g.Converge()
	follower.Do("SAVE")
	takeSnapshot(follower)
	follower.Shutdown("NOSAVE")
	snapshots, err := filepath.Glob(filepath.Join(follower.Dir, "quorum", "snapshot-*.rdb"))
	testkit.NoError(t, err)
	for _, path := range []string{filepath.Join(follower.Dir, "dump.rdb"), slices.Max(snapshots)} {
		restored := harness.Valkey.OrSigrun().Start(t, "dir "+filepath.Dir(copyOf(t, path)))
		restored.Expect("+"+g.Leader().Digest(), "DEBUG", "DIGEST")
	}
}

// copyOf copies a file to dump.rdb in a new folder.
func copyOf(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	testkit.NoError(t, err)
	path = filepath.Join(t.TempDir(), "dump.rdb")
	testkit.NoError(t, os.WriteFile(path, content, 0o600))
	return path
}

func TestRottenFilesAreReplacedFromMemory(t *testing.T) {
	g := startThree(t)
	g.Leader().Do("SET", "k", "v")
	for _, m := range g.Members {
		flipByte(t, m, "snapshot-*.rdb")
	}
	for _, m := range g.Members {
		m.Process.WaitLog("has replaced its bad files")
	}
	restartAll(g)
	g.Leader().Expect("$1\r\nv", "GET", "k")
}

func TestLeaderWithARottenSnapshotReplacesAFollower(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "quorum-timeout 15000") // a transfer that finds the damage is repeated after one timeout
	leader, follower := g.Leader(), g.Followers()[0]
	leader.Do("SET", "k", "v")
	takeSnapshot(leader)
	follower.Kill()
	follower.Wipe()
	term := leader.Field("quorum_term")
	harness.Await(t, "the removal of the old snapshot", func() bool {
		paths, _ := filepath.Glob(filepath.Join(leader.Dir, "quorum", "snapshot-*.rdb")) // the pattern is valid
		return len(paths) == 1
	})
	flipByte(t, leader, "snapshot-*.rdb")
	follower.Restart()
	leader.Process.WaitLog("has replaced its bad files")
	g.Settle()
	g.Converge()
	leader.AwaitField("quorum_term", term)
}

// The third member misses a write, and the second forgets it. The first then has the only copy.
func TestOldCopyOfAFolderLeavesNoHiddenDifference(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	keeper, restored, absent := g.Members[0], g.Members[1], g.Members[2]
	for _, m := range []*harness.Member{absent, restored, keeper} {
		m.Kill()
	}
	folder, oldCopy := filepath.Join(restored.Dir, "quorum"), filepath.Join(t.TempDir(), "quorum")
	testkit.NoError(t, os.CopyFS(oldCopy, os.DirFS(folder)))
	writeWith := func(other *harness.Member, value string) {
		other.Restart()
		restored.Restart()
		for range 3 { // a disk learns of a commit with the next write
			g.Leader().Do("SET", "k", value)
		}
		other.Kill()
		restored.Kill()
	}
	writeWith(keeper, "lost")
	restored.Wipe()
	testkit.NoError(t, os.Rename(oldCopy, folder))
	writeWith(absent, "kept")

	for _, m := range g.Members {
		m.Restart()
	}
	keeper.Process.WaitLog("keeps its old files")
	keeper.AwaitReply("INFO quorum", "keeps its old files")
	g.Settle()
	g.Converge()
	keeper.Expect("$4\r\nkept", "GET", "k")
	if kept, _ := filepath.Glob(filepath.Join(keeper.Dir, "quorum", "forked-*", "segment-*")); len(kept) == 0 {
		t.Error("the only copy of the lost write is gone")
	}
}
