package variants

import "slices"

// SwitchesVariable is the environment variable that names a folder for ShardServerBugs. A file in it switches on the
// bug of that name, in all servers at once.
//
// A file may also have the name of a step of a move, followed by " written" or " committed". The first server that
// gets there removes the file, and stops as if by SIGSTOP. After "written" it has made the step in its memory. After
// "committed" its group has the step, but the server has sent no status since. The steps are open, importing, keys,
// ready, released, owned and close.
const SwitchesVariable = "SIGRUN_SWITCHES"

const switchesSource = `
import (
	"os"
	"path/filepath"
)

func switchFile(name string) string { return filepath.Join(os.Getenv("` + SwitchesVariable + `"), name) }

func isOn(name string) bool {
	_, err := os.Stat(switchFile(name))
	return err == nil
}
`

const stopsSource = `package sharding

import (
	"os"
	"runtime"
	"syscall"

	"sigrun/internal/quorum/shards"
)

func stopAt(point string) {
	if os.Remove(switchFile(point)) == nil {
		runtime.LockOSThread() // a signal to another thread would let this one run on
		defer runtime.UnlockOSThread()
		syscall.Tgkill(os.Getpid(), syscall.Gettid(), syscall.SIGSTOP)
	}
}

func stopBetween(before, after *shards.Record, moment string) {
	if after.Step != before.Step {
		stopAt(string(after.Step.Phase) + moment)
	}
	if after.Shard != shards.Coordinator || before.Map == nil || before.Map.Move.Number == after.Map.Move.Number {
		return
	}
	if before.Map.Move.Number != 0 {
		stopAt("close" + moment)
	}
	if after.Map.Move.Number != 0 {
		stopAt("open" + moment)
	}
}
`

// ShardServerBugs is QuorumServerBugs, and the bugs and stops of a cluster of groups. It builds only for Linux.
var ShardServerBugs = slices.Concat(QuorumServerBugs, moveStops, []Edit{
	{File: "internal/quorum/switches.go", New: "package quorum" + switchesSource},
	{File: "internal/quorum/sharding/switches.go", New: "package sharding" + switchesSource},
	{
		File: "internal/quorum/leadership.go",
		Old:  `hasBug("release before the commit")`,
		New:  `(hasBug("release before the commit") || confirmsEarly(data))`,
	},
	{
		File: "internal/quorum/confirms.go",
		New: `package quorum
			import "bytes"
			func confirmsEarly(entry []byte) bool {
				isReady := bytes.Contains(entry, []byte("\"Phase\":\"ready\""))
				return isReady && isOn("confirm the end mark before its commit")
			}
		`,
	},
	{
		File: "internal/quorum/sharding/leadership.go",
		Old:  "*t.machine.Holding(), *awaited, overdue\n",
		New: `*t.machine.Holding(), *awaited, overdue
			if isOn("skip the hold and the last check") { state.Held = shards.SlotSet{} }
		`,
	},
	{
		File: "internal/quorum/sharding/export.go",
		Old:  "m.TargetReady(number, changed)",
		New:  `m.TargetReady(number, changed && !isOn("skip the hold and the last check"))`,
	},
	{
		File: "internal/quorum/sharding/export.go",
		Old:  "\tx.pending = append(x.pending, effects...)\n",
		New: `if isOn("garble the effects on sorted sets") {
				effects = []byte(strings.ReplaceAll(string(effects), "ZADD", "ZREM"))
			}
			x.pending = append(x.pending, effects...)
		`,
	},
	{
		File: "internal/quorum/sharding/routing.go",
		Old:  "\tif before, _ := keys.HiddenSet();",
		New: `if isOn("show the keys of other shards") { hidden = &state.Held }
			if before, _ := keys.HiddenSet();`,
	},
	{
		File: "internal/quorum/sharding/publish.go",
		Old:  "\t\tmessages := l.outbox.take()\n",
		New: `messages := l.outbox.take()
			if isOn("send messages twice") { messages = append(messages, messages...) }
		`,
	},
})

var moveStops = []Edit{
	{File: "internal/quorum/sharding/stops.go", New: stopsSource},
	{
		File: "internal/quorum/sharding/leadership.go",
		Old:  "\t\ts.writeRecord(w, record)\n",
		New: `before := s.Current()
			s.writeRecord(w, record)
			stopBetween(before, record, " written")
		`,
	},
	{
		File: "internal/quorum/sharding/leadership.go",
		Old:  "\t\tt.committed = record\n",
		New: `stopBetween(t.committed, record, " committed")
			t.committed = record
		`,
	},
	{
		File: "internal/quorum/sharding/export.go",
		Old:  "\t\tif _, err := x.sendStage(stageSync); err != nil {\n\t\t\treturn err\n\t\t}\n",
		New: `stopAt("keys written")
			if _, err := x.sendStage(stageSync); err != nil { return err }
			stopAt("keys committed")
		`,
	},
}
