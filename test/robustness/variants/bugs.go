package variants

// NoFlush lets replies leave before their writes have reached the AOF.
var NoFlush = []Edit{{
	File: "internal/storage/aof/writer.go",
	Old:  "func (w *Writer) Flush(upTo uint64) bool {\n",
	New: `func (w *Writer) Flush(upTo uint64) bool {
		if upTo > 0 { w.kick.commit(); return true }
	`,
}}

// BlindExec lets EXEC go through, whatever has happened to the watched keys.
var BlindExec = []Edit{{
	File: "internal/exec/multi_exec.go",
	Old:  "runs = !w.Changed(c.Tx)",
	New:  "runs = !w.Changed(c.Tx) || true",
}}

// NoFence lets the other clients use the data while a slow script has lent them their worker locks.
var NoFence = []Edit{
	{
		File: "internal/storage/keyspace/locking/detach.go",
		Old:  "mgr.setFenced(how != Idle)",
		New:  "",
	},
	{
		File: "internal/exec/engine.go",
		Old:  "e.State.Set(state.Exclusive, on)",
		New:  "e.State.Set(state.Exclusive, false)",
	},
}

// ReplicationBugs has two bugs, which do not affect each other's tests. WAIT ignores the offsets of replicas, and a
// replica takes the position of its primary before it has the data.
var ReplicationBugs = []Edit{
	{
		File: "internal/repl/primary.go",
		Old:  "func (p *Primary) Acked(offset int64) (applied, durable int) {\n",
		New:  "func (p *Primary) Acked(offset int64) (applied, durable int) {\noffset = 0\n",
	},
	{
		File: "internal/repl/handshake.go",
		Old:  `r.core.noticef("Full resync from primary: %s:%d", id, offset)`,
		New:  "r.core.adoptHistory(id, offset, 0)",
	},
}

// SendBeforeSave lets a cluster node tell its epochs and votes before nodes.conf has them.
var SendBeforeSave = []Edit{{
	File: "internal/cluster/stepper.go",
	Old:  "s.outbox[0].revision <= s.saved {",
	New:  "true {",
}}

// NoHandoverPause lets the source of a slot migration take writes while it hands its slots over.
var NoHandoverPause = []Edit{{
	File: "internal/cluster/migration/stepper.go",
	Old:  "m.Slots(Paused).Union(m.view.Unsettled.Intersect(own)),",
	New:  "m.view.Unsettled.Intersect(own),",
}}
