package server

import (
	"bytes"
	"math"
	"os"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/num"
	"sigrun/internal/sys/cgroup"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/stats"
)

// machine describes the system.
func machine() stats.Machine {
	m := stats.Machine{RSS: residentBytes, CPU: cpuUsages, Thread: threadUsage}
	var u unix.Utsname
	if unix.Uname(&u) == nil {
		text := unix.ByteSliceToString
		m.OS = text(u.Sysname[:]) + " " + text(u.Release[:]) + " " + text(u.Machine[:])
	}
	m.Free = func() int64 {
		resident, _ := residentBytes()
		return min(Memory()-resident, availableBytes())
	}
	return m
}

// readContainer asks the system what the process may have now. known is false if it could not read the cgroups.
func readContainer(r *cgroup.MemoryReader) (c container, known bool) {
	var i unix.Sysinfo_t
	if unix.Sysinfo(&i) == nil {
		c.size = int64(i.Totalram) * int64(i.Unit)
	}
	group, known := r.Read()
	for _, limit := range []int64{group.Limit, addressRoom} {
		if limit > 0 && limit < c.size {
			c.size, c.limited = limit, true
		}
	}
	if c.limited || group.Confined { // any other group may be shared with a whole machine
		c.statFile, c.chargesSockets = group.StatFile, group.ChargesSockets
	}
	return c, known
}

// availableBytes is how much memory the machine can still provide without swapping, or
// math.MaxInt64 if it does not say.
func availableBytes() int64 {
	b, _ := vfs.ReadFile(vfs.OS(""), "/proc/meminfo") // after an error, parsing fails below
	_, b, _ = bytes.Cut(b, []byte("MemAvailable:"))
	b, _, _ = bytes.Cut(b, []byte("kB"))
	if kb, ok := num.ParseInt(bytes.TrimSpace(b)); ok {
		return kb << 10
	}
	return math.MaxInt64
}

// addressRoom is how many bytes of data fit the address space. It is measured before any
// server has reserved a part of that.
var addressRoom = offheap.DefaultReserve()

// statFields returns the fields that follow the name in a stat file of /proc. The name is in brackets, and may hold
// anything.
func statFields(path string) ([][]byte, error) {
	b, err := vfs.ReadFile(vfs.OS(""), path)
	return bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:]), err
}

// statm is a descriptor of the process's memory statistics. It stays open for the life of the process, because the
// housekeeper reads it ten times a second, and opening it costs several times as much as reading it.
var statm struct {
	sync.Mutex
	fd     int
	isOpen bool
}

// openStatm returns the cached descriptor of /proc/self/statm, opening it if needed. A failure is not cached, because
// the process may only be out of descriptors for a moment.
func openStatm() (fd int, err error) {
	statm.Lock()
	defer statm.Unlock()
	if !statm.isOpen {
		statm.fd, err = unix.Open("/proc/self/statm", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		statm.isOpen = err == nil
	}
	return statm.fd, err
}

// residentBytes implements stats.Machine.RSS.
func residentBytes() (resident, ofFiles int64) {
	fd, err := openStatm()
	if err != nil {
		return 0, 0
	}
	var line [128]byte
	n, _ := unix.Pread(fd, line[:], 0)
	words := bytes.Fields(line[:max(n, 0)])
	if len(words) < 3 {
		return 0, 0
	}
	resident, _ = num.ParseInt(words[1])
	ofFiles, _ = num.ParseInt(words[2])
	return resident * int64(os.Getpagesize()), ofFiles * int64(os.Getpagesize())
}

// threadUsage is how long a thread of the process has run, in microseconds, rounded down to hundredths of a second.
func threadUsage(id int) (system, user int64, ok bool) {
	const tick = 10_000      // the unit of /proc, in microseconds
	if id == unix.Gettid() { // a thread gets its own figures much more cheaply
		var u unix.Rusage
		err := unix.Getrusage(unix.RUSAGE_THREAD, &u)
		return micros(u.Stime) / tick * tick, micros(u.Utime) / tick * tick, err == nil
	}
	fields, err := statFields("/proc/self/task/" + strconv.Itoa(id) + "/stat")
	const userAt, systemAt = 11, 12
	if err != nil || len(fields) <= systemAt {
		return 0, 0, false
	}
	user, _ = num.ParseInt(fields[userAt])
	system, ok = num.ParseInt(fields[systemAt])
	return system * tick, user * tick, ok
}
