package stats

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

// Memory is a breakdown of the server's memory use, in bytes.
type Memory struct {
	Data     int64  // blocks off the Go heap: keys, values, tables
	Tables   int64  // the part of Data that is tables
	Tracking int64  // the table of CLIENT TRACKING, which is off the Go heap too
	Mapped   int64  // memory mapped from the OS for Data
	Snapshot int64  // old values that a snapshot has yet to save, mostly off the Go heap too
	Clients  int64  // buffers and state of clients, as last measured
	Modules  int64  // modules' Go heap objects, plus an allowance for garbage
	Scripts  int64  // cached scripts and function libraries
	Own      int64  // Go objects of the server itself, when it was empty, and the dictionaries of compression
	Other    int64  // live Go objects at the last GC that no field above accounts for
	Live     int64  // all live Go objects at the last GC
	Heap     int64  // all Go objects, including garbage
	Runtime  int64  // memory that the Go runtime holds from the OS, including the heap
	Resident int64  // resident set size
	Program  int64  // the part of Resident that is the program's file, which the kernel can read again
	Peak     int64  // the largest Used
	Startup  int64  // Used when the server was empty
	GCMicros int64  // CPU time of all collections
	GCCycles uint64 // collections so far
}

// Used is what is in use, as used_memory counts it.
func (m Memory) Used() int64 { return m.Limited() + m.Clients + m.Tracking + m.Other }

// Limited is the part of Used that counts toward maxmemory; see Meter.Limited.
func (m Memory) Limited() int64 { return m.Data + m.Modules + m.Scripts + m.Own }

// Anonymous is the resident memory without the program's file. Fragmentation is measured against it, because the code
// of a static binary with all its tools would trip the usual alarm on any small server.
func (m Memory) Anonymous() int64 { return m.Resident - m.Program }

// Provided returns the bytes obtained from the OS for the data and for the Go runtime.
func (m Memory) Provided() int64 { return m.Mapped + m.Runtime }

// Meter measures memory use. Data is counted as it changes, while the Go heap and the resident size are as of the last
// Sample. It is safe for concurrent use.
type Meter struct {
	ks       *keyspace.Keyspace
	clients  func() int64
	resident func() (all, ofFiles int64)
	scripts  atomic.Int64
	modules  atomic.Int64
	own      atomic.Int64
	other    atomic.Int64
	peak     atomic.Int64
	startup  atomic.Int64

	mu     sync.Mutex
	values []metrics.Sample
	last   Memory
}

// Indexes into Meter.values.
const (
	liveAt = iota
	heapAt
	totalAt
	releasedAt
	gcAt
	cyclesAt
)

// NewMeter returns a meter of ks and this process, which knows nothing before Begin.
// clients returns the clients' unshared memory, and resident is Machine.RSS.
func NewMeter(ks *keyspace.Keyspace, clients func() int64, resident func() (all, ofFiles int64)) *Meter {
	m := &Meter{ks: ks, clients: clients, resident: resident, values: []metrics.Sample{
		liveAt:     {Name: "/gc/heap/live:bytes"},
		heapAt:     {Name: "/memory/classes/heap/objects:bytes"},
		totalAt:    {Name: "/memory/classes/total:bytes"},
		releasedAt: {Name: "/memory/classes/heap/released:bytes"},
		gcAt:       {Name: "/cpu/classes/gc/total:cpu-seconds"},
		cyclesAt:   {Name: "/gc/cycles/total:gc-cycles"},
	}}
	return m
}

// mostOwn caps the bytes of Go heap attributed to the empty server, which may be embedded in a program with a larger
// heap.
const mostOwn = 4 << 20

// Begin measures the baseline of the empty server. Call it once all permanent structures have been allocated.
func (m *Meter) Begin() {
	runtime.GC() // the live heap size is unknown until the first GC
	m.Sample()
	m.own.Add(min(m.Read().Live, mostOwn))
	m.Sample()
	m.startup.Store(m.used())
}

// Limited is the memory in use that counts toward maxmemory. It leaves out Clients, Tracking and Other, because
// evicting keys would not reduce them. It is cheap enough to call for each command.
func (m *Meter) Limited() int64 { return m.ks.Used() + m.BesideKeys() }

// BesideKeys is the part of Limited that belongs to no database.
func (m *Meter) BesideKeys() int64 { return m.scripts.Load() + m.modules.Load() + m.own.Load() }

// AddModules reports by how many bytes search has grown on the Go heap, or shrunk.
func (m *Meter) AddModules(bytes int64) { m.modules.Add(bytes) }

// AddOwn reports by how many bytes the server's own structures have grown or shrunk, apart from what Begin finds on the
// Go heap.
func (m *Meter) AddOwn(bytes int64) { m.own.Add(bytes) }

// SetScripts reports how many bytes cached scripts and function libraries take.
func (m *Meter) SetScripts(bytes int64) { m.scripts.Store(bytes) }

func (m *Meter) used() int64 {
	return m.Limited() + m.ks.TrackingBytes() + m.clients() + m.other.Load()
}

// noise is how many unexplained bytes of the Go heap go unreported. How much of the heap is garbage
// depends on when it was last collected.
const noise = 2 << 20

// Sample refreshes the Go runtime statistics and the resident size.
func (m *Meter) Sample() {
	m.mu.Lock()
	defer m.mu.Unlock()
	metrics.Read(m.values)
	bytes := func(i int) int64 { return int64(m.values[i].Value.Uint64()) }
	m.last = Memory{
		Live:     bytes(liveAt),
		Heap:     bytes(heapAt),
		Runtime:  bytes(totalAt) - bytes(releasedAt),
		GCMicros: int64(1e6 * m.values[gcAt].Value.Float64()),
		GCCycles: m.values[cyclesAt].Value.Uint64(),
	}
	m.last.Resident, m.last.Program = m.resident()
	counted := m.own.Load() + m.clients() + m.scripts.Load() + m.modules.Load() + m.ks.PolicyBytes()
	m.other.Store(max(m.last.Live-counted-noise, 0))
	m.notePeak()
}

// RuntimeBytes returns the memory that the Go runtime currently holds from the OS.
func RuntimeBytes() int64 {
	values := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(values)
	return int64(values[0].Value.Uint64() - values[1].Value.Uint64())
}

// notePeak updates the peak if current usage exceeds it.
func (m *Meter) notePeak() {
	for used := m.used(); ; {
		peak := m.peak.Load()
		if used <= peak || m.peak.CompareAndSwap(peak, used) {
			return
		}
	}
}

// Read returns the present figures.
func (m *Meter) Read() Memory {
	m.notePeak()
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.last
	r.Data, r.Mapped = m.ks.Used(), m.ks.Space().Mapped()
	r.Clients, r.Own, r.Other = m.clients(), m.own.Load(), m.other.Load()
	r.Scripts, r.Modules = m.scripts.Load(), m.modules.Load()
	r.Snapshot, r.Tracking = m.ks.SnapshotBytes(), m.ks.TrackingBytes()
	r.Tables = m.ks.UsedFor(offheap.Tables)
	r.Peak, r.Startup = m.peak.Load(), m.startup.Load()
	if r.Resident == 0 {
		r.Resident = r.Provided()
	}
	return r
}

// RuntimeOverhead is the part of RuntimeBytes that is neither objects nor free pages: stacks, tables and fragmentation.
func RuntimeOverhead() int64 {
	values := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(values)
	return RuntimeBytes() - int64(values[0].Value.Uint64()+values[1].Value.Uint64())
}
