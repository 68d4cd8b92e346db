package link

import (
	"bytes"
	"context"
	"io"
	"net"
	"testing"

	"sigrun/internal/repl/spool"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// newPipedUplink returns a link without a server, and the primary's end of it. A write to that end
// returns only when the link has read all of it.
func newPipedUplink(t *testing.T) (l *uplink, primary net.Conn) {
	d := &driver{ctx: context.Background(), disk: spool.Disk{
		FS: vfs.NewMem(), Dir: func() string { return "/" }, Limit: func() int64 { return 1 << 30 },
	}}
	l = newUplink(&upstream{d: d}, 1)
	l.conn, primary = net.Pipe()
	t.Cleanup(func() {
		l.cancel()
		_, _ = l.conn.Close(), primary.Close()
	})
	return l, primary
}

// A primary drops a replica that stops reading while it applies the buffer of a dual-channel sync.
func TestLinkReadsWhileItAppliesItsBuffer(t *testing.T) {
	l, primary := newPipedUplink(t)
	early, late := bytes.Repeat([]byte("e"), 3*spool.ChunkSize), []byte("late")
	go func() {
		_, _ = primary.Write(early)
		l.jobs <- nil // the snapshot is loaded
	}()
	testkit.NoError(t, l.buffer())

	go func() { _, _ = primary.Write(late) }()
	var got []byte
	read := func(size int) {
		b := make([]byte, size)
		n, err := l.readStream(b)
		testkit.NoError(t, err)
		got = append(got, b[:n]...)
	}
	testkit.Eventually(t, "the link to read on", func() bool {
		read(1)
		return l.u.received.Load() == uint64(len(early)+len(late))
	})
	for l.early != nil {
		read(spool.ChunkSize)
	}
	if !bytes.Equal(got, append(early, late...)) {
		t.Errorf("got %d bytes ending in %q, want %d ending in %q",
			len(got), got[max(len(got)-len(late), 0):], len(early)+len(late), late)
	}
}

// After a hang-up the offsets may count the bytes of another history.
func TestLinkThatWasHungUpDoesNotAcknowledge(t *testing.T) {
	l, primary := newPipedUplink(t)
	l.cancel()
	go func() {
		l.acknowledge(100, -1)
		_ = l.conn.Close()
	}()
	if sent, _ := io.ReadAll(primary); len(sent) > 0 {
		t.Errorf("the closed link sent %q, want nothing", sent)
	}
}
