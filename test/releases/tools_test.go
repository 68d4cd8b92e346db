package releases

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// filled starts a server with all data.
func filled(t *testing.T, p program) *harness.Node {
	n := p.kind("repl-diskless-sync-delay 0").Start(t)
	writeAll(t, n, func() {})
	return n
}

func backUp(t *testing.T, p program, dir string, options ...string) {
	n := filled(t, p)
	p.run(t, append([]string{"backup", filepath.Join(dir, "store"), "--source", n.Addr}, options...)...)
	recordAll(t, n).save(filepath.Join(dir, repliesFile))
}

// expectRestores restores into a running server, and into a directory.
func expectRestores(t *testing.T, dir string, options ...string) {
	restore := func(how, where string) {
		current(t).run(t, append([]string{"restore", filepath.Join(dir, "store"), how, where}, options...)...)
	}
	n, restored := harness.Sigrun.Start(t), t.TempDir()
	restore("--target", n.Addr)
	expectReplies(t, n, filepath.Join(dir, repliesFile))
	restore("--dir", restored)
	expectReplies(t, current(t).start(t, restored), filepath.Join(dir, repliesFile))
}

func writeBackup(t *testing.T, p program, dir string) { backUp(t, p, dir) }

func openBackup(t *testing.T, dir string) { expectRestores(t, dir) }

func writeEncrypted(t *testing.T, p program, dir string) {
	//lint:ignore SA1019 existing backups have keys of this kind
	identity, err := age.GenerateX25519Identity()
	testkit.NoError(t, err)
	writeFile(t, filepath.Join(dir, "identity"), identity.String()+"\n")
	backUp(t, p, dir, "--recipient", identity.Recipient().String())
}

func openEncrypted(t *testing.T, dir string) {
	expectRestores(t, dir, "--identity", filepath.Join(dir, "identity"))
}

// follow starts an archiver, and waits for its first backup. stop returns when it has stored all writes.
func follow(t *testing.T, p program, dir, source string) (stop func()) {
	tool := harness.StartTool(t, nil, string(p), "backup", filepath.Join(dir, "store"), "--follow", "--source", source)
	tool.Await("Backed up", 1)
	return func() {
		tool.Signal(os.Interrupt)
		tool.ExpectExit(0, "")
	}
}

func writeArchive(t *testing.T, p program, dir string) {
	n := p.kind("repl-diskless-sync-delay 0", "repl-timestamps yes").Start(t)
	var stop func()
	writeAll(t, n, func() { stop = follow(t, p, dir, n.Addr) })
	recordAll(t, n).save(filepath.Join(dir, repliesFile))
	stop()
}

func openArchive(t *testing.T, dir string) { expectRestores(t, dir, "--until", "latest") }

func imported(t *testing.T, p program, dir string) *harness.Node {
	n := p.kind().Start(t)
	p.run(t, "cli", "-p", n.Port, "--import", filepath.Join(dir, "keys.jsonl"), "--yes")
	return n
}

// writeExport records what the release itself imports, because an export lacks the rules between time series.
func writeExport(t *testing.T, p program, dir string) {
	p.run(t, "cli", "-p", filled(t, p).Port, "--all", "--export", filepath.Join(dir, "keys.jsonl"))
	recordKeys(t, imported(t, p, dir), "0").save(filepath.Join(dir, repliesFile))
}

func openExport(t *testing.T, dir string) {
	expectReplies(t, imported(t, current(t), dir), filepath.Join(dir, repliesFile))
}
