package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
)

// A snapshot travels like this. The sender writes frameOffer. The receiver answers frameProceed if it wants the file,
// which then follows without frames. It ends with frameDone or frameFailed, at any time. Until then it writes
// frameKeepAlive, because syncing and checking a large file take long.

const (
	// stallTimeouts is the number of timeouts without progress that end a transfer. It is generous, because starting
	// again costs much.
	stallTimeouts = 4
	// chunkSize is the number of bytes that are read from the file at once.
	chunkSize = 256 << 10
)

// offer announces a snapshot.
type offer struct {
	Transfer quorum.Transfer
	Size     int64 // in bytes
}

// SendSnapshot sends size bytes of file over a dedicated connection, and waits until the receiver's
// Handler.ReceiveSnapshot has returned. The error wraps a read error of file, or quotes the receiver's error. There is
// no overall deadline, but it gives up after a few timeouts of silence. It does not use file after it has returned.
func (t *Transport) SendSnapshot(
	ctx context.Context, to quorum.Addr, tr quorum.Transfer, file io.Reader, size int64,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	conn, err := t.dial(ctx, to, kindSnapshot)
	if err != nil {
		return err
	}
	hangUp := closeWith(ctx, conn.NetConn())
	defer hangUp()
	if err := writeJSON(conn, frameOffer, offer{tr, size}); err != nil {
		return explain(ctx, err)
	}

	var uploader sync.WaitGroup
	var fileErr error
	err = awaitResult(conn, stallTimeouts*t.opts.Timeout, sync.OnceFunc(func() {
		uploader.Go(func() {
			fileErr = upload(conn, file, size)
			if fileErr != nil {
				hangUp()
			}
		})
	}))
	hangUp()
	uploader.Wait()
	if err == nil {
		return fileErr
	}
	return cmp.Or(fileErr, ctx.Err(), err)
}

// awaitResult reads the receiver's frames up to the last. It calls proceed for frameProceed.
func awaitResult(conn net.Conn, timeout time.Duration, proceed func()) error {
	frames := newFrameReader(conn, maxSmallFrame)
	for {
		_ = conn.SetReadDeadline(clock.Deadline(timeout)) // the read reports a broken connection
		t, body, err := frames.read()
		if isCertificateAlert(err) {
			return asDistrust(err)
		}
		if err != nil {
			return fmt.Errorf("waiting for the receiver: %w", unexpectedEOF(err))
		}
		switch t {
		case frameKeepAlive:
		case frameProceed:
			proceed()
		case frameDone:
			return nil
		case frameFailed:
			return fmt.Errorf("the receiver says: %s", body)
		default:
			return unexpectedFrame(t)
		}
	}
}

// upload copies size bytes. It returns only errors of file, because the receiver's answer says more than a failed
// write.
func upload(conn io.Writer, file io.Reader, size int64) error {
	chunk := make([]byte, chunkSize)
	for sent := int64(0); sent < size; {
		n, err := file.Read(chunk[:min(size-sent, chunkSize)])
		sent += int64(n)
		if complete := err == io.EOF && sent == size; err != nil && !complete {
			return fmt.Errorf("reading the snapshot at offset %d: %w", sent, unexpectedEOF(err))
		}
		if _, err := conn.Write(chunk[:n]); err != nil {
			break
		}
	}
	return nil
}

// receiveSnapshot serves conn, which runs over socket.
func (t *Transport) receiveSnapshot(conn *tls.Conn, socket net.Conn) error {
	d := &download{conn: conn, stallTimeout: stallTimeouts * t.opts.Timeout}
	_ = conn.SetReadDeadline(clock.Deadline(d.stallTimeout)) // the read reports a broken connection
	var o offer
	if err := newFrameReader(conn, maxSmallFrame).readJSON(frameOffer, &o); err != nil {
		return err
	}
	if o.Size < 0 {
		return fmt.Errorf("%w: a snapshot of %d bytes", errMalformed, o.Size)
	}
	d.left = o.Size

	stopKeepAlives := d.keepAlive(t.opts.Timeout / acksPerTimeout)
	err := t.opts.Handler.ReceiveSnapshot(o.Transfer, o.Size, sync.OnceValue(func() io.Reader {
		d.tell(frameProceed, "")
		return d
	}))
	stopKeepAlives()
	if err == nil {
		d.tell(frameDone, "")
	} else {
		d.tell(frameFailed, fmt.Sprintf("%.4096s", err))
	}

	// Closing with unread input would reset the connection, and that could destroy the result on its way.
	_ = socket.SetReadDeadline(clock.Deadline(d.stallTimeout))
	_, _ = io.Copy(io.Discard, socket)
	return nil
}

// download reads an incoming snapshot file from its connection.
type download struct {
	conn         *tls.Conn
	stallTimeout time.Duration
	left         int64 // bytes still to be read
}

// Read implements io.Reader.
func (d *download) Read(b []byte) (int, error) {
	if d.left == 0 {
		return 0, io.EOF
	}
	_ = d.conn.SetReadDeadline(clock.Deadline(d.stallTimeout)) // the read reports a broken connection
	n, err := d.conn.Read(b[:min(int64(len(b)), d.left)])
	d.left -= int64(n)
	if d.left == 0 {
		return n, nil
	}
	return n, unexpectedEOF(err)
}

// tell writes a frame. It ignores errors, because the sender gives up if it hears nothing.
func (d *download) tell(t frameType, text string) {
	_ = d.conn.SetWriteDeadline(clock.Deadline(d.stallTimeout))
	_ = writeText(d.conn, t, text)
}

// keepAlive writes a frameKeepAlive in each period, until stop is called.
func (d *download) keepAlive(period time.Duration) (stop func()) {
	var writer sync.WaitGroup
	stopped := make(chan struct{})
	writer.Go(func() {
		ticker := clock.NewTicker(period)
		defer ticker.Stop()
		for {
			select {
			case <-stopped:
				return
			case <-ticker.C:
				d.tell(frameKeepAlive, "")
			}
		}
	})
	return func() {
		close(stopped)
		writer.Wait()
	}
}
