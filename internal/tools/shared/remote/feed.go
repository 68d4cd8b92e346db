package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
)

const (
	feedPoll  = 100 * time.Millisecond // how long Feed.Read waits
	ackPeriod = time.Second
)

// Feed is the replication stream of a server. The caller must close it.
type Feed struct {
	ID        string // the stream's replication ID
	Continued bool   // the stream goes on at the offset that was asked for

	link   *Conn
	offset int64      // after the last byte that was read
	acked  clock.Mono // time of the last ACK to the server
	stored repl.Stored
	// isArchiver is set if the feed tells the server what it has read and stored.
	isArchiver bool
}

// Follow asks a Sigrun, as an archiver, for the stream after an offset of the history id, which may be "". If the
// server cannot continue there, the stream begins at its end instead, and start gets an RDB file without data that
// names this position. ctx limits only this call.
//
// The feed takes over the connection, and so comes from the server that has answered the last command. Behind a load
// balancer, a second connection could lead to another shard.
func (c *Conn) Follow(ctx context.Context, id string, offset int64, start func(file io.Reader) error) (*Feed, error) {
	_, err := c.Do(ctx, "REPLCONF", "archiver", "1", "capa", "eof", "capa", "psync2",
		"version", version.Valkey, "rdb-filter-only", "")
	if err != nil {
		c.Close()
		return nil, err
	}
	return (&Feed{link: c, offset: offset, isArchiver: true}).open(ctx, id, start)
}

// Replicate is like Follow, but works with any server, and start gets a snapshot with all data.
//
// The feed acknowledges no write, so that neither WAIT nor FAILOVER takes it for a copy that could become the primary.
// Valkey and Redis still list it as a replica, with the port 0.
func (c *Conn) Replicate(
	ctx context.Context, id string, offset int64, start func(file io.Reader) error,
) (*Feed, error) {
	_, err := c.Pipeline(ctx, // the server may refuse each of these
		Command{"REPLCONF", "archiver", "1"},
		Command{"REPLCONF", "capa", "eof", "capa", "psync2"},
		Command{"REPLCONF", "version", version.Valkey},
	)
	if err != nil {
		return nil, err
	}
	return (&Feed{link: c, offset: offset}).open(ctx, id, start)
}

func (f *Feed) open(ctx context.Context, id string, start func(file io.Reader) error) (*Feed, error) {
	if err := f.request(ctx, id, start); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (f *Feed) request(ctx context.Context, id string, start func(file io.Reader) error) error {
	line, err := f.link.psync(ctx, cmp.Or(id, "?"), f.offset+1)
	if err != nil {
		return err
	}
	f.ID, f.Continued = strings.CutPrefix(line, "+CONTINUE ")
	if f.Continued {
		return nil
	}
	pending := PendingSnapshot{link: f.link}
	if err := pending.accept(line); err != nil {
		return err
	}
	f.ID, f.offset = pending.ID, pending.Offset
	return pending.Read(ctx, start)
}

// Offset returns the offset of the next byte that Read returns.
func (f *Feed) Offset() int64 { return f.offset }

// Now estimates the server's clock, in milliseconds since the epoch.
func (f *Feed) Now() int64 { return f.link.Now() }

// SetStored sets what Read reports to the server: the end of the last segment that the store has confirmed, and the
// latest time that can be restored, or 0 if there is none. It must not run concurrently with Read.
func (f *Feed) SetStored(offset, unixMilli int64) {
	f.stored = repl.Stored{Offset: offset, UnixMilli: unixMilli}
}

// Read reads the next bytes of the stream. It returns 0 and no error if none arrive within a tenth of a second. Call
// it often, because it also tells the server that the reader is alive.
func (f *Feed) Read(p []byte) (n int, err error) {
	conn := f.link.conn
	if now := clock.Real.Mono(); f.acked == 0 || now.Sub(f.acked) >= ackPeriod {
		f.acked = now
		_, err = io.WriteString(conn.Socket, f.ack())
	}
	socket := f.link.socket.Conn // without its long timeout
	switch {
	case err != nil:
	case conn.In.Buffered() > 0:
		n, err = conn.In.Read(p)
	default:
		_ = socket.SetReadDeadline(clock.Deadline(feedPoll)) // the read reports a closed socket
		n, err = socket.Read(p)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			err = nil
		}
	}
	f.offset += int64(n)
	if err != nil {
		return n, Markf(ErrDisconnected, "lost the connection to %s: %w", f.link.Addr, err)
	}
	return n, nil
}

func (f *Feed) ack() string {
	if f.isArchiver {
		return repl.ArchiverAck(f.offset, f.stored)
	}
	return string(resp.AppendCommand(nil, "REPLCONF", "ACK", "0"))
}

// Close hangs up.
func (f *Feed) Close() { f.link.Close() }
