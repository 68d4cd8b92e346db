package modes

import (
	"bufio"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/base/textfile"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/session"
)

// bulkLoad sends commands without waiting for their replies. An ECHO of a random mark follows them, and its
// reply shows that all have run.
type bulkLoad struct {
	*session.Session
	conn              *client.Conn // stays the same while the goroutines run
	timeout           int64        // in seconds; 0 for none
	mark              string
	replies, failures atomic.Int64

	awaited atomic.Int64  // the number of the reply that send waits for
	verdict chan error    // gets that reply's error, or nil
	ended   chan struct{} // closed when Pipe returns
}

// The reasons to stop that have no message of their own.
var (
	errSilence = errors.New("no replies")
	errLost    = errors.New("the connection is lost")
)

// Pipe sends input to the server as it is, and counts the replies. It fails if any is an error.
func Pipe(s *session.Session, o Options, input io.Reader) error {
	load := &bulkLoad{
		Session: s, conn: s.Conn, timeout: o.PipeTimeout, mark: rng.Hex(20),
		verdict: make(chan error, 1), ended: make(chan struct{}),
	}
	defer close(load.ended)
	sent, received := make(chan error, 1), make(chan error, 1)
	go func() { sent <- load.send(input) }()
	go func() { received <- load.receive() }()

	var err error
	select {
	case err = <-received:
	case err = <-sent:
		if err == nil {
			err = load.wait(received)
		}
	}
	switch {
	case err == errSilence:
		s.Logf("No replies for %d seconds: exiting.", o.PipeTimeout)
		load.failures.Add(1)
	case err != nil:
		return err
	}

	s.Printf("errors: %d, replies: %d\n", load.failures.Load(), load.replies.Load())
	if load.failures.Load() > 0 {
		return session.ErrReported
	}
	return nil
}

// send copies the input to the server. It leaves it to receive to report a lost connection, because the last reply may
// say why.
func (b *bulkLoad) send(input io.Reader) error {
	const chunk = 64 << 10
	// Requests never begin with a byte order mark, so binary values stay as they are.
	file := bufio.NewReaderSize(input, chunk)
	text := textfile.NewReader(file)
	out := &pipeWriter{load: b, endpoint: b.Endpoint}
	for {
		err := out.readFrom(text)
		if err != nil && err != io.EOF {
			return errors.New("Error reading from stdin: " + vfs.Reason(err))
		}
		if err == nil && file.Buffered() > 0 {
			continue
		}
		switch err := out.flush(); {
		case err == errLost:
			return nil
		case err != nil:
			return err
		}
		if err == io.EOF {
			break
		}
	}
	_, _ = b.conn.Socket.Write(out.unsent)
	b.Printf("All data transferred. Waiting for the last reply...\n")
	echo := resp.AppendCommand([]byte("\r\n"), "ECHO", b.mark) // the input's last line may lack its end
	_, _ = b.conn.Socket.Write(echo)
	return nil
}

// receive counts the replies until it sees the mark.
func (b *bulkLoad) receive() error {
	for {
		r, err := b.conn.Receive()
		switch {
		case err != nil:
			return session.Failure(err)
		case r.Text == b.mark:
			b.Printf("Last reply received from server.\n")
			return nil
		case r.Kind == resp.Push:
			continue
		case r.Err != nil:
			b.Report(r.Err)
			b.failures.Add(1)
		}
		if b.replies.Add(1) == b.awaited.Load() {
			b.verdict <- r.Err
		}
	}
}

// wait returns what arrives on result, or errSilence if no reply has come for the timeout.
func (b *bulkLoad) wait(result <-chan error) error {
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()
	for silence := int64(0); b.timeout <= 0 || silence < b.timeout; {
		before := b.replies.Load()
		select {
		case err := <-result:
			return err
		case <-b.ended:
			return errLost
		case <-ticker.C:
			silence++
			if b.replies.Load() != before {
				silence = 0
			}
		}
	}
	return errSilence
}
