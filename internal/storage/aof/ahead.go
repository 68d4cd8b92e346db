package aof

import (
	"math"
	"sync"

	"sigrun/internal/sys/offheap"
)

// reader reads and parses a file on its own goroutine, ahead of the goroutine that runs the commands. Reading and
// parsing are a third of the work of loading.
type reader struct {
	batches chan *batch // parsed batches, ready to run
	spare   chan *batch // used batches, ready to be refilled
	quit    chan struct{}
	hasRoom chan struct{} // answers a batch.large
	expect  func(size int)
	done    sync.WaitGroup
	blocks  blocks

	now  *batch // the batch whose commands are being run
	next int    // index of the next command in now.cmds
}

// batch is the commands that were parsed from one buffer.
type batch struct {
	buf  []byte
	args [][]byte // the arguments of all commands, in order
	cmds []parsed
	err  error // the error or io.EOF that followed the last command
	off  int64 // the file offset of err
	// large is the size of the large command that follows the others, or 0. It is read only once they have run, since
	// the server that wrote several such commands may have had room for only one.
	large int
}

// parsed is a command of a batch.
type parsed struct {
	first, end int // the command's arguments are batch.args[first:end]
	raw        []byte
	off        int64 // the file offset after the command
}

const (
	batchesAhead = 3
	// maxSpare is the largest buffer that is used again.
	maxSpare = 4 * scanBuffer
)

// readAhead starts to read what s has not read yet. Nobody else may use s until
// the caller has called stop. space and expect are as in LoadOptions.
func readAhead(s *scanner, space *offheap.Space, expect func(size int)) *reader {
	r := &reader{
		batches: make(chan *batch, batchesAhead),
		spare:   make(chan *batch, batchesAhead+2),
		quit:    make(chan struct{}),
		hasRoom: make(chan struct{}, 1),
		expect:  expect,
		blocks:  blocks{space: space},
		now:     &batch{},
	}
	for range batchesAhead + 1 {
		r.spare <- &batch{}
	}
	r.done.Go(func() { r.read(s) })
	return r
}

// stop ends the reading.
func (r *reader) stop() {
	close(r.quit)
	r.done.Wait()
	r.blocks.release(math.MaxInt64)
}

// read parses the file into batches, until the end of the file or an error.
func (r *reader) read(s *scanner) {
	b := <-r.spare
	alive := true
	s.renew = func(size int) []byte {
		if size > maxSpare {
			b.large = size
		}
		switch {
		case len(b.cmds) == 0 && b.large == 0: // b's buffer holds a partial command that has yet to be copied
			b = &batch{}
		case alive && r.send(b):
			b = <-r.spare
		default:
			b, alive = &batch{}, false
		}
		old := b.buf
		*b = batch{args: b.args[:0], cmds: b.cmds[:0]}
		// A borrowed block is longer than maxSpare, so it is never reused as a buffer.
		if from, to := s.parser.Value(); to-from > maxSpare {
			if block := r.blocks.borrow(s.off, from, to); block != nil {
				return block
			}
		}
		if len(old) < size || len(old) > maxSpare {
			old = make([]byte, max(size, scanBuffer))
		}
		return old
	}
	defer func() { s.renew, s.buf, s.start, s.end = nil, nil, 0, 0 }()
	for alive {
		args, raw, err := s.next()
		if err != nil {
			b.err, b.off = err, s.off
			r.send(b)
			return
		}
		first := len(b.args)
		b.args = append(b.args, args...)
		b.buf = s.buf
		b.cmds = append(b.cmds, parsed{first, len(b.args), raw, s.off})
	}
}

// send passes b to the consumer, and waits until there is room for b.large. The scanner must no longer use b's buffer.
// It returns false if the reader was stopped.
func (r *reader) send(b *batch) bool {
	waits := b.large > 0
	select {
	case r.batches <- b:
	case <-r.quit:
		return false
	}
	if !waits {
		return true
	}
	select {
	case <-r.hasRoom:
		return true
	case <-r.quit:
		return false
	}
}

// drained reports whether the current batch is used up, so that the next call of command recycles the buffers of all
// earlier commands.
func (r *reader) drained() bool { return r.next == len(r.now.cmds) }

// command returns the next command's arguments, its raw bytes and the file offset after it. The call may invalidate
// earlier results.
func (r *reader) command() (args [][]byte, raw []byte, off int64, err error) {
	for r.drained() {
		if r.now.err != nil {
			return nil, nil, r.now.off, r.now.err
		}
		if r.now.large > 0 {
			if r.expect != nil {
				r.expect(r.now.large)
			}
			r.hasRoom <- struct{}{}
		}
		r.spare <- r.now
		r.now, r.next = <-r.batches, 0
	}
	c := &r.now.cmds[r.next]
	if r.next == 0 { // neither the caller nor the scanner needs an earlier buffer any more
		r.blocks.release(c.off - int64(len(c.raw)))
	}
	r.next++
	return r.now.args[c.first:c.end], c.raw, c.off, nil
}

// blocks are the buffers of commands with a large value. They are borrowed from the keys'
// memory, so that the key can keep the value where it was read.
type blocks struct {
	space *offheap.Space // where blocks are borrowed; nil disables borrowing

	mu       sync.Mutex
	borrowed []borrowedBlock // borrowed blocks, in file order
}

type borrowedBlock struct {
	off int64 // file offset of the command in the block
	pin offheap.Pin
}

// borrow returns a buffer for the command at offset off, whose bytes from..to are its value, or
// nil.
func (b *blocks) borrow(off int64, from, to int) []byte {
	if b.space == nil || from > offheap.HeadMax {
		return nil
	}
	buf, pin, ok := b.space.BorrowFor(from, to)
	if ok {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.borrowed = append(b.borrowed, borrowedBlock{off, pin})
	}
	return buf
}

// release frees the blocks of the commands that begin before file offset off.
func (b *blocks) release(off int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for ; len(b.borrowed) > 0 && b.borrowed[0].off < off; b.borrowed = b.borrowed[1:] {
		b.borrowed[0].pin.Release()
	}
}
