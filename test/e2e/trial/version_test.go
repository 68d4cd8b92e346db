package trial

import (
	"strings"
	"testing"

	"sigrun/test/harness"
)

const redis70, valkey9 = "REDIS0010", "VALKEY080"

// siteOfVersion returns a site whose snapshot has that RDB version.
func siteOfVersion(t *testing.T, version string) site {
	s := newSite(t)
	s.write("server.conf", "enable-debug-command yes\nrepl-diskless-sync-delay 0")
	n := s.start(harness.Sigrun, "rdb-version "+version)
	n.Run("HSET h a 1 b 2")
	s.stop(n)
	return s
}

func TestEveryFileKeepsTheLoadedVersion(t *testing.T) {
	t.Parallel()
	s := siteOfVersion(t, "10")
	n := s.start(harness.Sigrun, "appendonly yes", "repl-diskless-sync no")
	s.expectMagic(redis70)
	for _, line := range []string{"SAVE", "BGSAVE", "BGREWRITEAOF"} {
		n.Run("%s", line)
		n.AwaitSaves()
		s.expectMagic(redis70)
	}

	// The replica gets a snapshot in version 80, which must not replace the primary's file.
	replica := harness.Sigrun.Start(t, "replicaof "+n.HostPort())
	replica.AwaitLink()
	s.expectMagic(redis70)
	replica.ExpectNumber("sigrun_rdb_version", 10)
	replica.Kill()

	s.stop(n)
	s.expectMagic(redis70)
	s.write("dump.rdb", "") // now only the AOF tells
	s.stop(s.start(harness.Sigrun, "appendonly yes"))
	s.expectMagic(redis70)
}

func TestVersionYieldsToTheData(t *testing.T) {
	for _, c := range []struct{ version, magic, create, remove string }{
		{"10", redis70, "HEXPIRE h 100000 FIELDS 1 a", "HPERSIST h FIELDS 1 a"},
		{"12", "REDIS0012", "ARSET h2 7 v", "DEL h2"},
		{"14", "REDIS0014", "PHSET h2 p FIELDS 1 f v", "DEL h2"},
	} {
		t.Run(c.version, func(t *testing.T) {
			t.Parallel()
			s := siteOfVersion(t, c.version)
			n := s.start(harness.Sigrun, "appendonly yes")
			n.Run("%s", c.create)
			n.Run("DUMP %s", strings.Fields(c.create)[1])
			n.ExpectNumber("sigrun_rdb_version", 80)
			n.Run("BGREWRITEAOF")
			n.AwaitSaves()
			want := n.Digest()
			s.stop(n)
			s.expectMagic(valkey9)
			if log := n.Process.Log(); strings.Count(log, "version "+c.version+", which can't hold") != 1 {
				t.Errorf("want one warning in the log:\n%s", log)
			}

			n = s.start(harness.Sigrun, "appendonly yes")
			if n.Digest() != want {
				t.Error("the data has changed")
			}
			n.AwaitField("sigrun_rdb_version_preferred", c.version)
			n.Run("%s", c.remove)
			n.Run("BGREWRITEAOF")
			n.AwaitSaves()
			s.stop(n)
			s.expectMagic(c.magic)
		})
	}
}

func TestOldVersionKeepsNewerStreamFeatures(t *testing.T) {
	t.Parallel()
	s := siteOfVersion(t, "10")
	n := s.start(harness.Sigrun)
	id := n.Run("XADD s IDMP p i * f v").Text
	n.Run("XGROUP CREATE s g 0")
	n.Run("XREADGROUP GROUP g c STREAMS s >")
	n.Run("XNACK s g FAIL IDS 1 %s", id)
	s.stop(n)
	s.expectMagic(redis70)

	n = s.start(harness.Sigrun)
	if again := n.Run("XADD s IDMP p i * f v").Text; again != id {
		t.Errorf("a repeated message got the ID %s, want %s", again, id)
	}
	if consumers := n.Run("XINFO CONSUMERS s g").Elems; len(consumers) != 1 {
		t.Errorf("got the consumers %v, want only c", consumers)
	}
}

func TestInteropReplicaKeepsThePrimarysVersion(t *testing.T) {
	t.Parallel()
	primary := harness.StartMember(t, harness.Redis70)
	s := newSite(t)
	n := s.start(harness.Sigrun, "replicaof "+primary.HostPort(), "appendonly yes")
	n.AwaitLink()
	n.AwaitSaves()
	s.stop(n)
	s.expectMagic(redis70)
}
