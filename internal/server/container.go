package server

import (
	"cmp"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/sys/cgroup"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/stats"
)

// This file tells the memory.Limiter its limit, and what counts against it.

// unknownMachine is the size in bytes that is assumed for a machine that does not tell.
const unknownMachine = 64 << 30

// container is what the system says about the memory that the process may have.
type container struct {
	size           int64  // bytes of RAM, or the limit if that is lower; 0 if unknown
	limited        bool   // size is a limit
	statFile       string // for cgroup.MemoryReader.Charged; "" outside a container
	chargesSockets bool
}

func newCgroupReader() *cgroup.MemoryReader { return &cgroup.MemoryReader{FS: vfs.OS("")} }

// currentContainer keeps the last answer while the cgroups cannot be read. Otherwise a process that is out of
// descriptors would lose its limit.
func (s *core) currentContainer(r *cgroup.MemoryReader) container {
	c, known := readContainer(r)
	if last := s.container.Load(); !known && last != nil {
		return *last
	}
	return c
}

// minMemoryLimit is the lowest memory-limit in bytes. A lower one probably lacks its unit, and would lock clients out.
const minMemoryLimit = 32 << 20

// configureLimiter applies the setting memory-limit, or else the container's limit, or else the machine's size. A
// server that is embedded in another program does not own the container.
func (s *core) configureLimiter() error {
	setting := s.opt.Config.Int(config.MemoryLimit)
	if setting > 0 && setting < minMemoryLimit {
		return fmt.Errorf("memory-limit must be 0 or at least %dmb", minMemoryLimit>>20)
	}
	c := s.currentContainer(newCgroupReader())
	s.container.Store(&c)
	s.host.TotalMemory.Store(c.size)
	s.host.MemoryLimited.Store(c.limited)
	if c.limited && setting > c.size {
		s.opt.Logf(logs.Warning, "WARNING: memory-limit is %d MB, but the container has only %d MB. "+
			"The kernel may kill the server.", setting>>20, c.size>>20)
	}
	s.limiter.Configure(cmp.Or(setting, c.size, unknownMachine), setting > 0 || c.limited && s.opt.OwnProcess)
	return nil
}

// applyMemoryLimit applies the limit and all that follows from it. The caller has locked all partitions.
func (s *Server) applyMemoryLimit() error {
	if err := s.configureLimiter(); err != nil {
		return err
	}
	s.evictor.configure()
	return s.tier.configure()
}

// followContainer applies the container's limit if that has come, changed or gone, as when a pod is resized.
func (s *Server) followContainer() {
	now := clock.Real.Mono()
	if now.Sub(s.limitReadAt) < time.Second {
		return
	}
	s.limitReadAt = now
	if s.ownsContainer() {
		proc.ReadCodeSparingly() // once memory is short, even this call could take a minute
		proc.SplitHeapPages()    // Go also returns pages by itself
	}
	if s.currentContainer(s.limitReader) != *s.container.Load() {
		s.housekeeper.background.StopTheWorld(func(*exec.World) {
			_ = s.configureLimiter() // the setting has not changed, so it is still valid
			s.evictor.configure()
			s.tier.apply()
		})
	}
}

// release implements memory.Limiter.Release.
func (s *Server) release(missing int64, collect bool) {
	if collect && s.ownsContainer() {
		proc.SplitHeapPages() // the collection needs room for its own code
		defer proc.SplitHeapPages()
	}
	s.housekeeper.gc.release(missing, collect)
}

func (s *core) ownsContainer() bool { return s.opt.OwnProcess && s.container.Load().statFile != "" }

// paysForSockets reports whether the buffers of sockets count against the limit.
func (s *core) paysForSockets() bool {
	return s.container.Load().chargesSockets && s.limiter.Limit() > 0
}

// admitToTmpfs implements vfs.BoundedFS.Admit.
func (s *core) admitToTmpfs(bytes int, isLog bool) bool {
	if s.container.Load().statFile == "" {
		return true
	}
	defer s.tmpfsWrites.Add(int64(bytes))
	return s.limiter.FitsFile(int64(bytes), isLog)
}

// dataFS returns the file system for the files that grow with the data.
func (s *core) dataFS() vfs.FS { return vfs.BoundedFS{FS: s.opt.FS, Admit: s.admitToTmpfs} }

// processMeter implements memory.Limiter.Measure, which never calls it concurrently.
type processMeter struct {
	s       *core
	cgroup  *cgroup.MemoryReader
	charged int64 // the last result of cgroup.Charged
	readAt  clock.Mono
	written int64 // the bytes that sockets and files on a tmpfs had taken at readAt
}

// chargedInterval is the time between two calls of cgroup.Charged, which takes tens of microseconds. They are more
// frequent while the server writes much.
const chargedInterval = 10 * time.Millisecond

func (p *processMeter) measure() int64 {
	s := p.s
	resident, ofFiles := s.host.Machine.RSS()
	if resident == 0 { // the system does not say
		return s.ks.Space().Mapped() + stats.RuntimeBytes()
	}
	bytes, written := resident-ofFiles, s.tmpfsWrites.Load()
	if s.net != nil { // nil while the server is being built
		bytes += s.net.KernelMemory()
		bytes += s.engine.Sessions.Hub.Undelivered() // a loop copies all its messages at once, without asking
		written += s.net.PaidOutput()
	}
	statFile := s.container.Load().statFile
	if statFile == "" || s.limiter.Limit() == 0 {
		return bytes
	}
	now := clock.Real.Mono()
	if now.Sub(p.readAt) >= chargedInterval || s.limiter.Matters(written-p.written) {
		p.charged, p.readAt, p.written = p.cgroup.Charged(statFile), now, written
	}
	return bytes + p.charged
}
