package modes

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/session"
)

// bulkLoad sends commands that it does not parse. An ECHO of a random mark follows them, and its
// reply shows that all have run.
type bulkLoad struct {
	*session.Session
	conn              *client.Conn // stays the same while the goroutines run
	mark              string
	replies, failures atomic.Int64
}

// Pipe sends input to the server as it is, and counts the replies. It fails if any is an error.
func Pipe(s *session.Session, o Options, input io.Reader) error {
	load := &bulkLoad{Session: s, conn: s.Conn, mark: rng.Hex(20)}
	sent, received := make(chan error, 1), make(chan error, 1)
	go func() { sent <- load.send(input) }()
	go func() { received <- load.receive() }()

	var err error
	select {
	case err = <-received:
	case err = <-sent:
		if err == nil {
			err = load.wait(received, o.PipeTimeout)
		}
	}
	if err != nil {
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
	buffer := make([]byte, 64<<10)
	for {
		n, err := input.Read(buffer)
		if _, lost := b.conn.Socket.Write(buffer[:n]); lost != nil {
			return nil
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			return errors.New("Error reading from stdin: " + vfs.Reason(err))
		}
	}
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
		b.replies.Add(1)
	}
}

// wait returns when the last reply has arrived, or none has for timeout seconds.
func (b *bulkLoad) wait(received <-chan error, timeout int64) error {
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()
	for silence := int64(0); timeout <= 0 || silence < timeout; {
		before := b.replies.Load()
		select {
		case err := <-received:
			return err
		case <-ticker.C:
			silence++
			if b.replies.Load() != before {
				silence = 0
			}
		}
	}
	b.Logf("No replies for %d seconds: exiting.", timeout)
	b.failures.Add(1)
	return nil
}
