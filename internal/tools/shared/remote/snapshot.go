package remote

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/net/client"
)

// PendingSnapshot is a snapshot that a server has begun, on a connection of its own. The caller must close it.
type PendingSnapshot struct {
	ID     string // replication ID
	Offset int64  // the snapshot's replication offset, in bytes
	link   *Conn
}

// Snapshot hands the server's data to read, as an RDB file.
func (c *Conn) Snapshot(ctx context.Context, read func(file io.Reader) error) error {
	pending, err := c.StartSnapshot(ctx, true)
	if err != nil {
		return err
	}
	defer pending.Close()
	return pending.Read(ctx, read)
}

// StartSnapshot poses as a replica, and returns once the server has started a snapshot. ctx limits only this call, not
// the transfer. Unless diskless is set, the server saves the snapshot as its RDB file before it sends it.
func (c *Conn) StartSnapshot(ctx context.Context, diskless bool) (*PendingSnapshot, error) {
	pending := &PendingSnapshot{link: c.Clone()}
	if err := pending.request(ctx, diskless); err != nil {
		pending.Close()
		return nil, err
	}
	return pending, nil
}

func (c *PendingSnapshot) request(ctx context.Context, diskless bool) error {
	options := []Command{ // the server may refuse each of these
		{"REPLCONF", "rdb-only", "1"},           // no writes follow the file
		{"REPLCONF", "version", version.Valkey}, // so that the file may hold all types
	}
	if diskless {
		options = append(options, Command{"REPLCONF", "capa", "eof"})
	}
	if _, err := c.link.Pipeline(ctx, options...); err != nil {
		return err
	}

	line, err := c.link.psync(ctx, "?", -1)
	if err != nil {
		return err
	}
	return c.accept(line)
}

// psync asks for the stream from the byte next on, and returns the first line of the answer.
func (c *Conn) psync(ctx context.Context, id string, next int64) (line string, err error) {
	err = c.Exchange(ctx, func(conn *client.Conn) (err error) {
		if err := conn.Send(Command{"PSYNC", id, strconv.FormatInt(next, 10)}); err != nil {
			return err
		}
		line, err = nextLine(conn)
		return err
	})
	return line, err
}

// accept takes an answer to PSYNC that announces a snapshot.
func (c *PendingSnapshot) accept(line string) error {
	if _, err := fmt.Sscanf(line, "+FULLRESYNC %s %d", &c.ID, &c.Offset); err != nil {
		return &Refusal{c.link.Addr, "PSYNC", client.Error(line[1:])}
	}
	return nil
}

// Read hands the RDB file to read. Call it once.
func (c *PendingSnapshot) Read(ctx context.Context, read func(file io.Reader) error) error {
	var failure error // anything but a failure of the connection
	err := c.link.Exchange(ctx, func(conn *client.Conn) error {
		header, err := nextLine(conn)
		if err != nil {
			return err
		}
		file, err := client.OpenSnapshot(header, conn.In)
		if err != nil {
			return err
		}
		failure = read(file)
		return nil
	})
	return cmp.Or(err, failure)
}

// Close hangs up, which ends the transfer.
func (c *PendingSnapshot) Close() { c.link.Close() }

// nextLine skips the empty lines that keep the link alive.
func nextLine(conn *client.Conn) (line string, err error) {
	for line == "" && err == nil {
		line, err = conn.In.ReadString('\n')
		line = strings.TrimSpace(line)
	}
	return line, err
}
