package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"sigrun/internal/testkit"
)

// newKey returns a private key, and a file that has it.
func (t *tool) newKey() (key *age.X25519Identity, path string) {
	//lint:ignore SA1019 existing backups have keys of this kind
	key, err := age.GenerateX25519Identity()
	testkit.NoError(t, err)
	path = filepath.Join(t.TempDir(), "key.txt")
	testkit.NoError(t, os.WriteFile(path, []byte("# a comment\n"+key.String()+"\n"), 0o600))
	return key, path
}

func TestEncryption(test *testing.T) {
	t := newTool(test)
	oldKey, oldFile := t.newKey()
	newKey, newFile := t.newKey()
	source := fill(timestamped.Start(t), classicData)
	awaitStored := func() {
		end := source.Number("master_repl_offset")
		source.Await("a segment", func() bool { return source.Number("sigrun_archive_stored_offset") >= end })
	}
	archiver := t.followAnew(source.Addr, "--recipient", oldKey.Recipient().String())
	source.Run("SELECT 3")
	source.Run("SET first 1")
	awaitStored()
	archiver.stop()

	// The archiver resumes without a private key, in the database that the stream has selected.
	source.Run("SET second 1")
	archiver = t.follow(source.Addr, "--recipient", newKey.Recipient().String())
	awaitStored()
	archiver.stop()
	t.wantListed("complete, encrypted", 1)
	t.wantEqual(source, t.restored("--identity", oldFile, "--identity", newFile))

	files, err := filepath.Glob(filepath.Join(t.store, "*", "*"))
	testkit.NoError(t, err)
	for _, path := range files {
		content, err := os.ReadFile(path)
		testkit.NoError(t, err)
		_, err = age.Decrypt(bytes.NewReader(content), oldKey, newKey)
		if err != nil && filepath.Ext(path) != ".json" {
			t.Errorf("%s is no age file: %v", path, err)
		}
	}

	digest, dir := source.Digest(), filepath.Join(t.TempDir(), "new")
	base := t.list("complete")[0]
	for _, destination := range [][]string{{"--target", source.Addr, "--replace"}, {"--dir", dir}} {
		t.restore(destination...).ends(1, "is encrypted; pass")
		t.restore(append(destination, "--identity", oldFile)...).ends(1, "another key")
		t.restore(append(destination, "--identity", newFile, "--id", base)...).ends(1, "another key")
	}
	if _, err := os.Stat(dir); err == nil || source.Digest() != digest {
		t.Error("a restore without the key has changed something")
	}
	t.run("backup", "verify", t.store).ends(1, "is encrypted")
	t.runLog().ends(1, "is encrypted")

	t.backup(source.Addr, "--name", "main").ends(1, "pass --recipient")
	t.backup(source.Addr, "--name", "main", "--follow").ends(1, "pass --recipient")
	t.backup(source.Addr, "--name", "main", "--keep", "1", "--recipient", newKey.Recipient().String()).
		ends(0, "Removed")
}

func TestPrivateKeyIsNeverPrinted(test *testing.T) {
	t := newTool(test)
	key, file := t.newKey()
	mistakes := [][]string{{"--recipient", key.String()}, {"--recipient", file}, {"--identity", key.String()}}
	for _, option := range mistakes {
		if out := t.backup("localhost:1", option...).ends(1, option[0]); strings.Contains(out, key.String()) {
			t.Errorf("%s has printed the key: %s", option[0], out)
		}
	}
	t.backup("localhost:1", "--recipient", "").ends(1, "--recipient")
	t.backup("localhost:1", "--identity", file).ends(2, "only decrypts")
}
