package variants

const (
	shardlock = "internal/storage/keyspace/shardlock/"
	simulated = ` "sigrun/test/sim/locks"`
)

// Locks compiles package shardlock against the mutexes and atomics of its simulation, and plants the bugs that
// locks.Bug switches on.
var Locks = []Edit{
	{"internal/ds/cowlist/cowlist.go", `"sync/atomic"`, "atomic" + simulated},
	{shardlock + "gate.go", `"sync/atomic"`, "atomic" + simulated},
	{shardlock + "gate.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "aside.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "locks.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "gate.go", "stall.Await()", "thread.Await(stall.Fired)"},
	{shardlock + "token.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "token.go", "progress.Await()", "thread.Await(progress.Fired)"},

	{shardlock + "aside.go", "g.pass.Lock()", `g.pass.Lock(); if thread.Bug == "unlisted pass" { return }`},
	{shardlock + "gate.go", "gs.lacksPass)", `gs.lacksPass) || thread.Bug == "late pass is missed"`},
	{shardlock + "aside.go", "how != Idle", `how != Idle && thread.Bug != "no fence"`},
	{shardlock + "aside.go", "g.gates.excluded", `g.gates.excluded && thread.Bug != "waits with its gate"`},
	{shardlock + "locks.go", "!gs.Lending()", `!gs.Lending() || thread.Bug == "observes kept gates"`},
	{shardlock + "locks.go", "patient && l.empty()", `patient && (l.empty() || thread.Bug == "waits with a shard")`},
	{shardlock + "token.go", "awaited > 0", `awaited > 0 && thread.Bug != "nobody is overtaken"`},
	{shardlock + "token.go", "overtaken = true", `overtaken = thread.Bug != "overtakes unnoticed"`},
	{shardlock + "aside.go", "g.gates.progress.Fire()",
		`if thread.Bug != "blocks silently" { g.gates.progress.Fire() }`},
}
