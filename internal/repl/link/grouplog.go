package link

import (
	"io"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/repl"
	"sigrun/internal/sys/vfs"
)

const (
	// logChunkSize is how many bytes of a group's log are sent at once. Like all output, a chunk waits for the next
	// commit. So it has to be larger than what a commit usually adds, or the archiver would never catch up.
	logChunkSize = 4 << 20
	// logRetry is the pause when the next bytes have left the backlog, but the log does not show their commit yet.
	logRetry = 10 * time.Millisecond
)

// sendLog streams the quorum group's log from a.From on, until the backlog can take over. It runs on a goroutine of its
// own.
func (p *replicaConn) sendLog(a repl.SendLog) {
	log, err := (*p.d.group.Load()).OpenLog(a.ID, uint64(a.From))
	switch {
	case vfs.IsNoDescriptor(err): // the archiver's next attempt may succeed
		p.fail(err)
	case err != nil:
		p.d.lockAndStep(func(n *repl.Node) { n.Primary.LogMissing(p.id, err.Error()) })
	default:
		p.d.concurrentStep(func(n *repl.Node) { n.Primary.LogFound(p.id) })
		p.copyLog(log, a.From)
	}
}

// copyLog sends log, which stands at offset, until the backlog takes over or the connection ends.
func (p *replicaConn) copyLog(log io.Reader, offset int64) {
	buf := make([]byte, logChunkSize)
	for p.ctx.Err() == nil {
		// A follower's log is ahead of its feed. Stop at the end of the feed, or the backlog could not take over.
		missing := max(p.d.offset(p.d.Feed.End())-offset, 0)
		n, err := log.Read(buf[:min(missing, logChunkSize)])
		if n > 0 && !p.await(p.send(buf[:n])) {
			return
		}
		offset += int64(n)
		switch {
		case err != nil && err != io.EOF:
			p.fail(err)
			return
		case n < logChunkSize && p.switchToBacklog(offset):
			return
		case n == 0:
			clock.SleepContext(p.ctx, logRetry)
		}
	}
}

// switchToBacklog makes the stream continue from memory at offset, and reports whether that was possible.
func (p *replicaConn) switchToBacklog(offset int64) (done bool) {
	// Writes go on during the step. This reader keeps them from pushing the offset out of the feed.
	pin, err := p.d.Feed.NewReader(uint64(offset - p.d.shift.Load()))
	if err != nil {
		return false
	}
	defer pin.Close()
	p.d.concurrentStep(func(n *repl.Node) { done = n.Primary.LogSent(p.id, offset) })
	return done
}
