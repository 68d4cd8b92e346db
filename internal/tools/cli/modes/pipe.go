package modes

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/session"
)

// upload sends commands that it does not parse. An ECHO of a random mark follows them, and its
// reply shows that all have run.
type upload struct {
	*session.Session
	conn              *client.Conn // stays the same while the goroutines run
	mark              string
	replies, failures atomic.Int64
}

// Pipe sends standard input to the server as it is, and counts the replies.
func Pipe(s *session.Session, o Options) error {
	u := &upload{Session: s, conn: s.Conn, mark: rng.Hex(20)}
	sent, received := make(chan error, 1), make(chan error, 1)
	go func() { sent <- u.send(os.Stdin) }()
	go func() { received <- u.receive() }()
	var err error
	select {
	case err = <-received:
	case err = <-sent:
		if err == nil {
			err = u.wait(received, o.PipeTimeout)
		}
	}
	if err != nil {
		return err
	}
	s.Printf("errors: %d, replies: %d\n", u.failures.Load(), u.replies.Load())
	if u.failures.Load() > 0 {
		return session.ErrReported
	}
	return nil
}

// send leaves it to receive to report a lost connection, since the last reply may say why.
func (u *upload) send(input io.Reader) error {
	for buffer := make([]byte, 64<<10); ; {
		n, err := input.Read(buffer)
		if _, lost := u.conn.Socket.Write(buffer[:n]); lost != nil {
			return nil
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			return errors.New("Error reading from stdin: " + vfs.Reason(err))
		}
	}
	u.Printf("All data transferred. Waiting for the last reply...\n")
	_, _ = u.conn.Socket.Write(resp.AppendCommand([]byte("\r\n"), "ECHO", u.mark)) // the last line may lack its end
	return nil
}

func (u *upload) receive() error {
	for {
		switch r, err := u.conn.Receive(); {
		case err != nil:
			return session.Failure(err)
		case r.Text == u.mark:
			u.Printf("Last reply received from server.\n")
			return nil
		case r.Kind == resp.Push:
			continue
		case r.Err != nil:
			u.Report(r.Err)
			u.failures.Add(1)
		}
		u.replies.Add(1)
	}
}

// wait returns when the last reply has arrived, or none has for timeout seconds.
func (u *upload) wait(received <-chan error, timeout int64) error {
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()
	for silence := int64(0); timeout <= 0 || silence < timeout; {
		before := u.replies.Load()
		select {
		case err := <-received:
			return err
		case <-ticker.C:
			silence++
			if u.replies.Load() != before {
				silence = 0
			}
		}
	}
	u.Logf("No replies for %d seconds: exiting.", timeout)
	u.failures.Add(1)
	return nil
}
