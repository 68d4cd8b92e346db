//go:build amd64 || arm64

package vfs

import (
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// aio is Linux's native asynchronous I/O: see io_submit(2). Unlike io_uring, it is allowed by the default seccomp
// profiles of containers.
//
// io_submit can block, for example on a lock of the file, or when the device's queue is full. With RWF_NOWAIT it fails
// such a read instead. So any read that does not succeed here goes to the pool, which may wait and gets the real error.
type aio struct {
	queue   *ReadQueue
	context uintptr
	reaped  chan struct{} // closed when reap has returned

	mu    sync.Mutex
	slots [QueueDepth]aioSlot
	free  []*aioSlot
}

// aioSlot keeps a read alive while only the kernel refers to it. A pointer to it is also one to its control block.
type aioSlot struct {
	iocb
	read *AsyncRead
}

// iocb and ioEvent are the structures of linux/aio_abi.h on a little-endian machine. The opcode of a read is 0.
type (
	iocb struct {
		data       uint64
		_, rwFlags uint32
		_          uint32 // the opcode and the priority
		fd         uint32
		buf, size  uint64
		offset     int64
		_          [2]uint64
	}
	ioEvent struct {
		data, iocb uint64
		result, _  int64
	}
)

// maxAIORead is the largest read that the caller of Submit starts itself, in bytes. Starting a read pins its pages.
const maxAIORead = 64 << 10

// newKernelQueue returns nil for a file without direct I/O, or if the system refuses.
func newKernelQueue(q *ReadQueue) kernelQueue {
	f, ok := q.file.(*osBlocks)
	if !ok || f.alignment == 1 {
		return nil
	}
	a := &aio{queue: q, reaped: make(chan struct{})}
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, QueueDepth, uintptr(unsafe.Pointer(&a.context)), 0); errno != 0 {
		return nil
	}
	for i := range a.slots {
		a.slots[i].iocb = iocb{data: uint64(i), rwFlags: unix.RWF_NOWAIT, fd: uint32(f.fd)}
		a.free = append(a.free, &a.slots[i])
	}
	go a.reap()
	return a
}

func (a *aio) submit(reads []*AsyncRead) {
	var room [QueueDepth]*aioSlot
	slots := room[:0]
	a.mu.Lock()
	for _, r := range reads {
		if len(r.Buf) > maxAIORead {
			a.queue.readBlocking(r)
			continue
		}
		slot := a.free[len(a.free)-1]
		a.free = a.free[:len(a.free)-1]
		slot.read, slot.offset = r, r.Off
		slot.buf, slot.size = uint64(uintptr(unsafe.Pointer(&r.Buf[0]))), uint64(len(r.Buf))
		slots = append(slots, slot)
	}
	a.mu.Unlock()

	for len(slots) > 0 {
		started, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, a.context, uintptr(len(slots)),
			uintptr(unsafe.Pointer(&slots[0])))
		if errno != 0 || started == 0 { // the error is that of the first read
			a.mu.Lock()
			a.queue.readBlocking(a.release(slots[0]))
			a.mu.Unlock()
			started = 1
		}
		slots = slots[started:]
	}
}

// release frees a slot, and returns its read. The caller holds mu.
func (a *aio) release(slot *aioSlot) *AsyncRead {
	r := slot.read
	slot.read = nil
	a.free = append(a.free, slot)
	return r
}

// reap reports the reads that have ended, until close destroys the context.
func (a *aio) reap() {
	defer close(a.reaped)
	events := make([]ioEvent, QueueDepth)
	var ended []*AsyncRead
	for {
		n, _, errno := unix.Syscall6(unix.SYS_IO_GETEVENTS, a.context, 1, QueueDepth,
			uintptr(unsafe.Pointer(&events[0])), 0, 0)
		if errno == unix.EINTR {
			continue
		}
		if errno != 0 {
			return
		}
		a.mu.Lock()
		for _, e := range events[:n] {
			if r := a.release(&a.slots[e.data]); e.result == int64(len(r.Buf)) {
				r.Err = nil
				ended = append(ended, r)
			} else {
				a.queue.readBlocking(r)
			}
		}
		a.mu.Unlock()
		a.queue.ended(ended)
		clear(ended)
		ended = ended[:0]
	}
}

func (a *aio) close() {
	_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, a.context, 0, 0) // fails only for an invalid context
	<-a.reaped
}
