// Package debugcmd implements DEBUG, which tests use to inspect and control the server.
// Each subcommand is a row in a table.
package debugcmd

import (
	"strings"
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/command"
	"sigrun/internal/repl"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// Options are what DEBUG needs from the server.
type Options struct {
	// Logf writes a line of the server's log.
	Logf logs.Func
	// Reload saves all data unless noSave, discards it unless noFlush, and loads the file.
	// t has no partition locked.
	Reload func(t *keyspace.Txn, noSave, noFlush bool) error
	// LoadAOF discards all data and loads the append-only file.
	LoadAOF func(t *keyspace.Txn) error
	// Replication calls event with the server's replication state machine.
	Replication func(c *command.Ctx, event func(n *repl.Node))
	// Cluster returns the cluster bus, or nil if the server has none.
	Cluster func() *bus.Service
	// FlushSleep delays each write to the AOF by d.
	FlushSleep func(d time.Duration)
	// Crash ends the process with a crash report that has the given headline. The signal is SIGSEGV if segfault is set,
	// and otherwise SIGABRT.
	Crash func(headline string, segfault bool)
}

// Handlers are the commands of this package.
func Handlers(o Options) map[string]command.Handler {
	d := &debugger{o}
	return map[string]command.Handler{"debug": d.run}
}

type debugger struct{ Options }

// subcommand describes one form of DEBUG. The command catalog does not list them.
type subcommand struct {
	name     string
	min, max int // number of arguments; a negative max means no limit
	run      func(d *debugger, c *command.Ctx) error
}

// subcommands returns the dispatch table of DEBUG.
func subcommands() []subcommand {
	return []subcommand{
		{"aof-flush-sleep", 1, 1, flushSleep},
		{"assert", 0, 0, crash("ASSERTION FAILED")},
		{"change-repl-id", 0, 0, changeReplID},
		{
			"close-cluster-link-on-packet-drop", 1, 1,
			clusterSwitch(func(s *cluster.Debug, n int64) { s.CloseOnDrop = n != 0 }),
		},
		{"clusterlink", 3, 3, killClusterLink},
		{"config-rewrite-force-all", 0, 0, rewriteAll},
		{"digest", 0, 0, digestOfAll},
		{"digest-value", 0, -1, digestOfKeys},
		{"disable-cluster-random-ping", 1, 1, clusterSwitch(func(s *cluster.Debug, n int64) {
			s.NoRandomPing = n != 0
		})},
		{
			"disable-cluster-reconnection", 1, 1,
			clusterSwitch(func(s *cluster.Debug, n int64) { s.NoReconnect = n != 0 }),
		},
		{"drop-cluster-packet-filter", 1, 1, clusterSwitch(dropPackets)},
		{"error", 1, 1, replyWith},
		{"help", 0, 0, help},
		{"htstats", 1, 2, tableStats},
		{"htstats-key", 1, 2, keyTableStats},
		{"listpack", 1, 1, listPack},
		{"loadaof", 0, 0, loadAOF},
		{"log", 1, 1, writeLog},
		{"object", 1, 2, object},
		{"oom", 0, 0, crash("Out Of Memory allocating 18446744073709551615 bytes!")},
		{"panic", 0, 0, crash("called from DEBUG PANIC")},
		{"pause-cron", 1, 1, pauseCron},
		{"populate", 1, 3, populate},
		{"protocol", 1, 1, protocol},
		{"quicklist", 1, 2, quickList},
		{"quicklist-packed-threshold", 1, 1, packedThreshold},
		{"reload", 0, -1, reload},
		{"replicate", 1, -1, replicate},
		{"segfault", 0, 0, crash(segfault)},
		{"set-active-expire", 1, 1, setActiveExpire},
		{"set-disable-deny-scripts", 1, 1, setTrialScripts},
		{"set-skip-checksum-validation", 1, 1, setSkipChecksum},
		{"sleep", 1, 1, sleep},
		{"slotmigration", 2, 2, holdSlotMigration},
		{"stringmatch-test", 0, 0, matchTest},
		{"tier", 1, 2, debugTier},

		// These control Valkey features that Sigrun lacks, so they are accepted and do nothing.
		{"client-enforce-reply-list", 1, 1, nothing},
		{"dict-resizing", 1, 1, nothing},
		{"hashtable-can-abort-shrink", 1, 1, nothing},
		{"pause-after-fork", 1, 1, nothing},
		{"replybuffer", 2, 2, replyBuffer},
	}
}

// DEBUG subcommand [argument ...]

func (d *debugger) run(c *command.Ctx) error {
	name := strings.ToLower(string(c.Arg(1)))
	n := len(c.Argv) - 2
	for _, w := range subcommands() {
		if w.name == name && n >= w.min && (w.max < 0 || n <= w.max) {
			c.NoEffect()
			return w.run(d, c)
		}
	}
	return c.ErrUsage()
}

func nothing(_ *debugger, c *command.Ctx) error {
	c.W.OK()
	return nil
}

// help implements DEBUG HELP. It lists only the subcommands that are useful to a tester.
func help(_ *debugger, c *command.Ctx) error {
	c.Help(
		"AOF-FLUSH-SLEEP <microseconds>",
		"    Wait this long before each write to the append-only file.",
		"ASSERT | PANIC | SEGFAULT | OOM",
		"    Crash the process with a report, simulating that kind of failure.",
		"CHANGE-REPL-ID",
		"    Start a new replication history.",
		"CLUSTERLINK KILL <to|from|all> <node-id>",
		"    Close the cluster bus links with a node.",
		"CONFIG-REWRITE-FORCE-ALL",
		"    Write all settings to the config file, including those at their defaults.",
		"DIGEST",
		"    Show a digest of all data. Servers with equal data have equal digests.",
		"DIGEST-VALUE <key> [<key> ...]",
		"    Show a digest of each key's value.",
		"DISABLE-CLUSTER-RANDOM-PING <0|1> | DISABLE-CLUSTER-RECONNECTION <0|1>",
		"    Stop pinging random nodes, or opening links.",
		"DROP-CLUSTER-PACKET-FILTER <type> | CLOSE-CLUSTER-LINK-ON-PACKET-DROP <0|1>",
		"    Drop incoming bus packets of a type (-2: all, -1: none), and close their links.",
		"ERROR <text>",
		"    Reply with this error.",
		"HTSTATS <dbid> [full]",
		"    Show statistics on a database's hash tables.",
		"HTSTATS-KEY <key> [full]",
		"    Show statistics on a value's hash table.",
		"LISTPACK <key>",
		"    Log how a small value is stored.",
		"LOADAOF",
		"    Discard all data and load the append-only file.",
		"LOG <message>",
		"    Write a message to the server's log.",
		"OBJECT <key> [fast]",
		"    Show how a value is stored. The option fast skips expensive fields.",
		"PAUSE-CRON <0|1>",
		"    Pause or resume periodic background work.",
		"POPULATE <count> [<prefix>] [<size>]",
		"    Create string keys named prefix:<number>. They are not propagated.",
		"PROTOCOL <type>",
		"    Reply with an example of a type: "+strings.Join(protocolTypes(), ", ")+".",
		"QUICKLIST <key> [<0|1>]",
		"    Log how a long list is stored. Pass 1 to log every node.",
		"QUICKLIST-PACKED-THRESHOLD <size>",
		"    Store list elements of at least this size in their own nodes; 0 restores the default.",
		"RELOAD [NOSAVE] [NOFLUSH] [MERGE]",
		"    Save all data, discard it, and load it again. The options skip steps.",
		"SET-ACTIVE-EXPIRE <0|1>",
		"    Turn the background deletion of expired keys off or on.",
		"SET-DISABLE-DENY-SCRIPTS <0|1>",
		"    Let scripts run DEBUG PROTOCOL, DEBUG SLEEP and CLIENT LIST, or don't.",
		"SET-SKIP-CHECKSUM-VALIDATION <0|1>",
		"    Choose whether to skip the checksums of RDB files and payloads.",
		"SLOTMIGRATION PREVENT-PAUSE|PREVENT-FAILOVER <0|1>",
		"    Stop slot migrations before the source pauses, or before the target takes over.",
		"SLEEP <seconds>",
		"    Block the whole server for this long.",
		"STRINGMATCH-TEST",
		"    Match random patterns against random strings.",
		"TIER COLD [<key>]",
		"    Send a value to the tier on disk at once, or all values that may go there.",
		"TIER DELAY <milliseconds>",
		"    Make each read from the tier take so much longer.",
		"TIER ISCOLD <key>",
		"    Tell whether a value is in the tier.",
	)
	return nil
}
