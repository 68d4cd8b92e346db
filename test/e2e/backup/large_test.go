package backup

import (
	"fmt"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// A queue that only fits its server compressed has to get into another one with the same settings.
func TestQueueLargerThanMaxmemory(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	const jobs, perCommand = 100_000, 500
	kind := harness.Sigrun.With("maxmemory 40mb", "repl-diskless-sync-delay 0")
	random := rng.New(1)
	words := make([]string, 1000) // too many for LZF, with which a payload is compressed
	for i := range words {
		words[i] = fmt.Sprintf("%016x", random.Uint64())
	}
	source := kind.Start(t)
	for first := 0; first < jobs; first += perCommand {
		command := []string{"RPUSH", "queue"}
		for id := first; id < first+perCommand; id++ {
			job := fmt.Appendf(nil, `{"id":%d,"text":"`, id)
			for len(job) < 1000 {
				job = append(job, words[random.Uint64n(1000)]+" "...)
			}
			command = append(command, string(job)+`"}`)
		}
		harness.Await(t, "room for more jobs", func() bool { return !source.Try(command...).IsError() })
	}
	t.backup(source.Addr).ends(0, "Backed up")

	restored := kind.Start(t)
	t.restore("--target", restored.Addr, "--replace").ends(0, "Restored 1 key")
	t.wantEqual(source, restored)

	moved := kind.Start(t)
	t.run("migrate", source.Addr, moved.Addr, "--no-way-back", "--no-cut-over", "--accept", "memory").ends(0, "")
	moved.Expect(fmt.Sprint(":", jobs), "LLEN", "queue")
}
