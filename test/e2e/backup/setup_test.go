package backup

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// withSetup gives a server a key, a user and a setting.
func withSetup(n *harness.Node) *harness.Node {
	n.Run("SET k v")
	n.Run("ACL SETUSER app on >%s ~app:* +get", secret)
	n.Run("CONFIG SET notify-keyspace-events KA")
	return n
}

func (t *tool) wantSetup(n *harness.Node, want bool) {
	t.Helper()
	hasUser := !n.Dial().Do("AUTH", "app", secret).IsError()
	hasSetting := n.Shows("CONFIG GET notify-keyspace-events", "AK")
	if hasUser != want || hasSetting != want {
		t.Errorf("%s has the user: %v, and the setting: %v, want %v", n.Addr, hasUser, hasSetting, want)
	}
}

// showsHash reports whether the only manifest in the store has the hash of the password.
func (t *tool) showsHash() bool {
	content, err := os.ReadFile(filepath.Join(t.store, t.list("complete")[0], "manifest.json"))
	testkit.NoError(t, err)
	var manifest struct{ Backup struct{ Setup []byte } }
	testkit.NoError(t, json.Unmarshal(content, &manifest))
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))
	return strings.Contains(string(content)+string(manifest.Backup.Setup), hash)
}

func TestEncryptedBackupOfAGroupHasItsUsersAndSettings(test *testing.T) {
	t := newTool(test)
	key, keyFile := t.newKey()
	source := withSetup(harness.StartGroup(t, harness.Sigrun).Leader().Node)
	t.backup(source.Addr, "--keep", "1").ends(0, "")
	inPlain := t.showsHash()
	t.backup(source.Addr, "--keep", "1", "--recipient", key.Recipient().String()).ends(0, "includes the users")
	if inPlain || t.showsHash() {
		t.Error("a backup shows the hash of a password")
	}
	restore := func(n *harness.Node, args ...string) *process {
		return t.restore(append(args, "--identity", keyFile, "--target", n.Addr)...)
	}

	fresh := harness.StartGroup(t, harness.Sigrun).Leader().Node
	restore(fresh, "--dry-run").ends(0, `gets the backup's user "app"`)
	t.wantSetup(fresh, false)
	restore(fresh).ends(0, `gets the backup's user "app"`)
	t.wantSetup(fresh, true)

	// A user who has been deleted since does not come back with the data.
	source.Run("ACL DELUSER app")
	source.Run("CONFIG SET notify-keyspace-events K")
	source.Run("FLUSHALL")
	restore(source).ends(0, "are left out")
	t.wantSetup(source, false)
	restore(source, "--users-and-settings=only").endsWith("Restored the users and settings")
	t.wantSetup(source, true)
	t.restore("--identity", keyFile, "--dir", t.TempDir()).ends(0, "are left out")

	source.Run("ACL SETUSER backup on >%s +ping +info +replconf +psync", secret)
	restricted := []string{"backup:" + secret + "@" + source.Addr, "--recipient", key.Recipient().String()}
	t.backup(restricted[0], restricted[1:]...).ends(0, "has no users and settings")
	t.backup(restricted[0], append(restricted[1:], "--users-and-settings")...).ends(1, "cannot read the users")
}

func TestRestoreNeitherLocksOutNorLeavesOpen(test *testing.T) {
	t := newTool(test)
	source, target := withSetup(harness.Sigrun.Start(t)), harness.Sigrun.Start(t)
	t.backup(source.Addr, "--keep", "1").ends(0, "")
	t.restore("--target", target.Addr, "--users-and-settings").ends(1, "has no users and settings")
	source.Run("CONFIG SET requirepass %s-old", secret)
	t.backup(secret+"-old@"+source.Addr, "--keep", "1", "--users-and-settings").ends(0, "includes the users")
	if !t.showsHash() {
		t.Error("the test cannot see hashes")
	}

	t.restore("--target", target.Addr).ends(1, "would protect the data less")
	t.restore("--target", target.Addr, "--users-and-settings").ends(1, "would protect the data less")
	target.Expect(":0", "DBSIZE")
	t.restored("--users-and-settings=no").Expect(":1", "DBSIZE")

	target.Run("CONFIG SET requirepass %s-new", secret)
	t.restore("--target", secret+"-new@"+target.Addr, "--users-and-settings").endsWith("Restored 1 key")
	t.wantSetup(target, true)
	for _, password := range []string{secret + "-old", secret + "-new"} {
		if reply := target.Dial().Do("AUTH", password); reply.IsError() {
			t.Errorf("AUTH %s: %s", password, reply.Text)
		}
	}
}

func TestRestoreOfADatabaseLeavesOtherUsersAlone(test *testing.T) {
	t := newTool(test)
	source, target := withSetup(harness.Sigrun.Start(t)), harness.Sigrun.Start(t)
	target.Run("ACL SETUSER app on >neighbour ~* +get")
	t.addBackup(source, "--users-and-settings")
	t.restore("--target", target.Addr+"/1", "--db", "0", "--users-and-settings").ends(0, "It is not replaced")
	t.wantSetup(target, false)
}

func TestClusterOfGroupsGetsItsUsersBack(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := withSetup(harness.StartGroup(t, harness.Sigrun).Leader().Node)
	t.backup(source.Addr, "--users-and-settings").ends(0, "")
	s := harness.StartShards(t, 2, 1)
	s.Add(1)
	t.restore("--target", s.Leader(1).Addr).endsWith("Restored 1 key")
	t.wantSetup(s.Leader(0), true)
	t.wantSetup(s.Leader(1), true)
}
