// Package ledger lists every use of the server's memory, with its limit.
//
// An operator needs to know how large the container must be. The obvious design counts everything against maxmemory.
// That fails for memory that eviction cannot reduce: a script that holds 150 MB for a moment would empty a cache of
// 100 MB, and evicting keys for a slow replica only gives the replica more to read. So maxmemory limits just the data
// and the clients, as in Valkey. Every other use has an account with a limit of its own, and the container must hold
// the sum of the limits. docs/operating/memory.md gives that sum, and the tests of this package check the page.
//
// The ledger holds no state. Each owner of memory asks here for its limit and enforces it, and admin/infocmd/ledger.go
// measures the accounts. server/pressure.go has the steps that bring data and fragmentation back within their limits.
//
// All sizes are in bytes. As in the settings, a limit of 0 means that there is none.
package ledger

import "cmp"

// Account is one use of memory, and an index of Table.
type Account int

// The values of Account.
const (
	Data          Account = iota // keys, values, indexes, cached scripts and the server's own tables
	Clients                      // requests, unsent replies and sessions; they share maxmemory with Data
	Fragmentation                // memory that deleted data has left, and that the system does not have back
	Commands                     // what running commands have reserved through package budget
	Runtime                      // the rest: the program, Go's stacks and garbage, and idle buffers
	Replication                  // the part of the feed that is in memory
	Scripts                      // the values of Lua
	Snapshots                    // old values that a running snapshot has yet to save
	Accounts                     // the number of accounts
)

// Settings are what the limits depend on.
type Settings struct {
	MaxMemory     int64 // maxmemory
	Clients       int64 // maxmemory-clients
	CommandExtra  int64 // command-extra-memory
	ReplicaOutput int64 // the hard client-output-buffer-limit of replicas
	Backlog       int64 // repl-backlog-size
	Lua           int64 // lua-memory-limit
}

// Table has a row for each account.
var Table = [Accounts]struct {
	Name    string // the account's name in INFO
	Limit   func(Settings) int64
	AtLimit string // what the server does when the limit is reached
}{
	Data:          {"data", Settings.data, "Offloads, compresses, evicts, then rejects writes"},
	Clients:       {"clients", func(s Settings) int64 { return s.Clients }, "Disconnects the largest clients"},
	Fragmentation: {"gaps", Settings.fragmentation, "Returns pages, then defragments"},
	Commands:      {"commands", Settings.Margin, "Delays or rejects the command"},
	Runtime:       {"runtime", Settings.runtime, "Nothing: an estimate"},
	Replication:   {"replication", Settings.replication, "Disconnects the replica"},
	Scripts:       {"scripts", func(s Settings) int64 { return s.Lua }, "Ends the script with an error"},
	Snapshots:     {"snapshots", func(Settings) int64 { return 0 }, "Nothing"},
}

const (
	mb   = 1 << 20
	huge = 1 << 59 // more than any machine has; sums of a few such sizes do not overflow
)

// Margin is by how much running commands may together exceed maxmemory. A full cache has nothing free below maxmemory,
// and still has to run commands.
func (s Settings) Margin() int64 {
	if s.MaxMemory == 0 {
		return 0
	}
	return s.MaxMemory/2 + 4*mb + min(s.CommandExtra, huge)
}

func (s Settings) data() int64 { return s.MaxMemory }

func (s Settings) runtime() int64 {
	if s.MaxMemory == 0 {
		return 0
	}
	const program = 46 * mb // the binary's code, and the Go heap of a busy server
	return program + 2*IdleBuffers(s.MaxMemory)
}

// replication returns the limit of the Replication account. It covers all replicas together, because they read the same
// feed.
func (s Settings) replication() int64 {
	if s.ReplicaOutput == 0 {
		return 0
	}
	return max(s.ReplicaOutput, s.Backlog)
}

// fragmentation returns the limit of the Fragmentation account when the server is at maxmemory.
func (s Settings) fragmentation() int64 { return sixteenth(s.MaxMemory, 4*mb) }

// FragmentationLimit returns the fragmentation allowed while used bytes count against maxmemory: the account's limit,
// plus the unused part of maxmemory. A replica that ignores maxmemory may be far above it, and then gets the limit for
// its real size.
func FragmentationLimit(maxMemory, used int64) int64 {
	if maxMemory == 0 || maxMemory > huge {
		return huge
	}
	size := max(maxMemory, used)
	return size - used + Settings{MaxMemory: size}.fragmentation()
}

// Overshoot is by how much Data may exceed maxmemory while compression or eviction catches up. The margin for Commands
// shrinks by as much meanwhile, so this adds nothing to the sum.
func Overshoot(maxMemory int64) int64 { return sixteenth(maxMemory, 1*mb) }

// ReadLimit is the part of Clients that large requests may take while they arrive.
func ReadLimit(maxMemory int64) int64 { return sixteenth(maxMemory, 0) }

// TierReads is the part of Clients that values from the tier may take until their commands have run. A longer value
// does not go to the tier.
func TierReads(maxMemory int64) int64 { return sixteenth(maxMemory, 1*mb) }

// IdleBuffers is the part of Runtime that the output buffers of all loops may keep for their next use. Freed buffers
// may keep as much again. The output of a usual tick always fits.
func IdleBuffers(maxMemory int64) int64 { return sixteenth(maxMemory, 2*mb) }

func sixteenth(maxMemory, least int64) int64 {
	if maxMemory == 0 {
		return 0
	}
	return max(maxMemory/16, least)
}

// Spill is by how much Replication may exceed its limit during a full sync, while the stream waits to be written to
// the disk. It leaves room for the largest values, and bounds the memory if the disk hangs. container is the memory
// that the process can have, or 0 if that is unknown.
func Spill(container int64) int64 { return min(cmp.Or(container, huge)/4, 1024*mb) }

// GoLimit returns the soft memory limit for Go's runtime in a container of that size. Go cannot work this out itself,
// because it does not see the offHeap bytes of Data, Fragmentation and Snapshots. It gets most of what they leave. But
// it always gets more than its live heap and its overhead, or it would collect garbage without pause.
func GoLimit(container, offHeap, live, overhead int64) int64 {
	const (
		programCode = 16 * mb // the part of the binary that is in constant use
		minOverhead = 16 * mb // so that a small heap has room for garbage too
	)
	room := container - offHeap - programCode
	return max(room/8*7, live/4*5+max(overhead, minOverhead))
}
