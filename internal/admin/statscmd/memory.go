package statscmd

import (
	"runtime/debug"
	"strconv"

	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/telemetry/stats"
)

// This file implements MEMORY, which reports the memory usage of keys and of the
// whole server.

// Server has the services whose buffers MEMORY STATS shows.
type Server interface {
	Replication() *link.Service
	Cluster() *bus.Service       // nil without cluster-enabled
	Slots() *slots.Service       // nil without cluster-enabled
	Sharding() *sharding.Service // nil except in a quorum group with cluster-enabled
}

// MemoryHandlers are the subcommands of MEMORY by full name. reclaim starts returning the unused
// memory of the keyspace to the system, and calls done on another goroutine when it has.
func MemoryHandlers(reclaim func(done func()), s Server) map[string]command.Handler {
	return map[string]command.Handler{
		"memory|usage":        usage,
		"memory|stats":        func(c *command.Ctx) error { return showStats(c, s) },
		"memory|doctor":       memoryDoctor,
		"memory|malloc-stats": mallocStats,
		"memory|purge":        func(c *command.Ctx) error { return purge(c, reclaim) },
		"memory|help":         memoryHelp,
	}
}

// MEMORY USAGE key [SAMPLES count]

// usage replies with the bytes of memory that a key uses. It estimates nothing, so it ignores SAMPLES. Like
// used_memory, it excludes values in the disk tier.
func usage(c *command.Ctx) error {
	a := c.Args(3)
	for a.More() {
		if !a.Option("samples") {
			return command.ErrSyntax
		}
		if n := a.Int(); a.Err() == nil && n < 0 {
			return command.ErrSyntax
		}
	}
	if err := a.Err(); err != nil {
		return err
	}
	o, ok := c.Tx.LookupRaw(keyspace.KeyOf(c.Arg(2)))
	if !ok {
		c.W.Null()
		return nil
	}
	c.W.Int(int64(visibleSize(c, o) - o.ColdLength()))
	return nil
}

// tableShare is the average hash table overhead per key, in bytes: one of the ten slots of a bucket at about 90% load,
// plus a share of the directory.
const tableShare = 8

// SizeOf returns the bytes that a key uses, including its value and its hash table slot. A value in the disk tier
// counts with its length, so that a large key still looks large after it moves there.
func SizeOf(o value.Object) int {
	return offheap.RoundUp(o.Rec.Size()) + o.Class().Outside(o) + o.ColdLength() + tableShare
}

// visibleSize is SizeOf as a client may know it, for a value of the selected database.
func visibleSize(c *command.Ctx, o value.Object) int {
	return SizeOf(o) - o.Class().Outside(o) + c.Tx.VisibleOutside(o)
}

// MEMORY MALLOC-STATS

func mallocStats(c *command.Ctx) error {
	ks := c.Tx.Keyspace()
	b := []byte("Sigrun manages the memory for data itself. Bytes by purpose:\n")
	for p, name := range offheap.PurposeNames {
		b = append(append(b, name...), ": "...)
		b = append(strconv.AppendInt(b, ks.UsedFor(offheap.Purpose(p)), 10), '\n')
	}
	b = strconv.AppendInt(append(b, "provided by the system: "...), ks.Space().Mapped(), 10)
	c.W.Verbatim("txt", append(b, '\n'))
	return nil
}

// MEMORY PURGE

// purge returns free memory to the operating system, and blocks only the calling client. In a transaction or script,
// which cannot block, it only starts the work.
func purge(c *command.Ctx, reclaim func(done func())) error {
	meter := exec.EngineOf(c).Host.Meter
	wait, done := command.WaitForTask()
	reclaim(func() {
		debug.FreeOSMemory()
		meter.Sample()
		done(command.StatusOrError("OK", nil))
	})
	if c.MayBlock() {
		return wait
	}
	c.W.OK()
	return nil
}

func memoryHelp(c *command.Ctx) error {
	c.Help(
		"DOCTOR",
		"    Diagnose problems with memory usage.",
		"MALLOC-STATS",
		"    Show what memory is used for.",
		"PURGE",
		"    Return free memory to the operating system.",
		"STATS",
		"    Show memory statistics.",
		"USAGE <key> [SAMPLES <count>]",
		"    Show how many bytes a key and its value use.",
	)
	return nil
}

// The thresholds of MEMORY DOCTOR.
const (
	tooEmpty      = 5 << 20 // bytes in use below which there is no diagnosis
	highPeak      = 1.5     // ratio of peak to current usage
	highFragments = 1.4     // ratio of memory obtained from the OS to memory used
	muchFragments = 10 << 20
	bigClients    = 200 << 10 // average bytes per client
)

// MEMORY DOCTOR

func memoryDoctor(c *command.Ctx) error {
	e := exec.EngineOf(c)
	m := e.Host.Meter.Read()
	if m.Used() < tooEmpty {
		const empty = "This server holds hardly any data yet, so there is nothing to diagnose. " +
			"Try again when it has more.\n"
		c.W.Verbatim("txt", []byte(empty))
		return nil
	}
	var advice []string
	if float64(m.Peak) > highPeak*float64(m.Used()) {
		advice = append(advice,
			"At its peak this server used more than 150% of the memory that it uses now. Freed memory returns to the operating system over time; MEMORY PURGE returns it at once.")
	}
	waste := m.Provided() - m.Used()
	if float64(m.Provided()) > highFragments*float64(m.Used()) && waste > muchFragments {
		advice = append(advice,
			"The process holds "+strconv.FormatInt(waste, 10)+
				" bytes more than it uses, an overhead of more than 40%. Free blocks are scattered among used ones. Defragmentation returns them unless activedefrag was set to no; MEMORY PURGE does it at once.")
	}
	clients, memory := e.Sessions.Counts.Clients.Load(), e.Host.Clients.Load()
	if clients > 0 && memory/clients > bigClients {
		advice = append(advice,
			"Clients take more than 200 kB each on average. Some send faster than they read replies, or send large requests: see CLIENT LIST.")
	}
	text := "I found nothing wrong with this server's memory usage.\n"
	if len(advice) > 0 {
		text = "I found these memory issues:\n"
		for _, a := range advice {
			text += "\n * " + a + "\n"
		}
	}
	c.W.Verbatim("txt", []byte(text))
	return nil
}

// keysIn is how many keys a database has.
type keysIn struct {
	db   int
	keys int64
}

// figures holds the statistics that MEMORY STATS reports.
type figures struct {
	stats.Memory
	repl      link.Info
	slots     slots.Info
	busLinks  int64
	clients   int64
	evals     int64 // bytes of cached EVAL scripts
	functions int64
	keys      int64
	keysIn    []keysIn // key count of each database in use
	overhead  int64
}

func gather(c *command.Ctx) figures {
	e := exec.EngineOf(c)
	f := figures{Memory: e.Host.Meter.Read()}
	f.clients = e.Host.Clients.Load()
	s := &e.Host.Scripts
	f.evals, f.functions = s.CachedBytes.Load(), s.LibraryBytes.Load()
	here := c.Tx.DB()
	for _, db := range c.Tx.Keyspace().InUse() {
		c.Tx.Select(db)
		n := int64(c.Tx.Database().Len())
		f.keysIn = append(f.keysIn, keysIn{db, n})
		f.keys += n
	}
	c.Tx.Select(here)
	f.overhead = min(f.Startup+f.Scripts+f.Tables+f.clients, f.Used())
	return f
}
