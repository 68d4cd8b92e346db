package smoke

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// startIn starts a server on the files in dir.
func startIn(t *testing.T, dir string) *harness.Node {
	t.Helper()
	return sigrun.Start(t, "dir "+testkit.Quote(dir))
}

// restoredFrom backs up the set-up that source belongs to, and restores it into a new single server.
func restoredFrom(t *testing.T, source *harness.Node) *harness.Node {
	t.Helper()
	store, target := t.TempDir(), sigrun.Start(t)
	run(t, "Backed up", "backup %v --source %v --max-pause 5m --keep 1", store, source.Addr)
	run(t, "Restored", "restore %v --target %v", store, target.Addr)
	return target
}

func TestArchiveUndoesAFlush(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	n := sigrun.Start(t, "repl-timestamps yes")
	fill(n)
	archiver := spawn(t, "backup %v --source %v --follow --keep 2 --segment-time 20ms", store, n.Addr)
	archiver.Await("Following", 1)
	archiver.Await("Backed up", 1)
	n.Do("SET", "only in the archive", "v")
	n.Await("two timestamps after the backup, which make a span of time", func() bool {
		return strings.Contains(run(t, "", "backup list %v", store), "can be restored")
	})
	digest := n.Digest()
	n.Do("FLUSHALL")
	n.Do("SET", "after the mistake", "v")
	interrupt(archiver)

	run(t, "can be restored", "backup list %v", store)
	run(t, "replays its segments", "backup verify %v", store)
	_, mistake, _ := strings.Cut(run(t, "FLUSHALL", "backup log %v --since 1h --command flushall", store), "\n")
	position := strings.Fields(mistake)[1]

	dir := t.TempDir()
	run(t, "Restored", "restore %v --before %v --dir %v", store, position, dir)
	expectData(startIn(t, dir), digest)
	run(t, "Restored", "restore %v --before %v --target %v --replace", store, position, n.Addr)
	expectData(n, digest)
}

func TestMigrate(t *testing.T) {
	t.Parallel()
	for name, option := range map[string]string{"replication": "", "scan": "--scan"} {
		t.Run(name, func(t *testing.T) {
			source, target := sigrun.Start(t), sigrun.Start(t)
			digest := fill(source)
			target.Do("SET", tag+"small:string", "something else")
			spawn(t, "migrate verify %v %v", source.Addr, target.Addr).ExpectExit(1, "differ")

			option += " --accept restart" // the source has no config file
			run(t, "", "migrate %v %v --yes --replace --max-pause 5m "+option, source.Addr, target.Addr)
			target.Disconnect()
			expectData(target, digest)
			target.Do("SET", "writable", "yes")
		})
	}
}
