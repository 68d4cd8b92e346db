package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// sink stands for a replica on another machine. It makes a dual-channel full sync and discards
// what it reads. A real replica would take the generator's cores to load the snapshot.
type sink struct {
	rate     float64 // bytes per second on both channels together; 0 for no limit
	begin    time.Time
	received atomic.Int64
}

// sinkRead is the size of one read, in bytes.
const sinkRead = 256 << 10

// fullSync returns when a sink has read the whole snapshot of the server at addr.
func fullSync(addr string, rate float64) error {
	k := &sink{rate: rate, begin: time.Now()}
	var reading sync.WaitGroup
	defer reading.Wait()
	stream, err := dial(addr)
	if err != nil {
		return err
	}
	defer stream.close()
	snapshot, err := dial(addr)
	if err != nil {
		return err
	}
	defer snapshot.close()
	if err := openChannels(stream, snapshot); err != nil {
		return err
	}
	reading.Go(func() { _ = k.discard(stream.in, nil) }) // it ends with the connection
	mark, err := expectLine(snapshot, "$EOF:")
	if err != nil {
		return err
	}
	return k.discard(snapshot.in, []byte(mark))
}

// openChannels makes the handshake. Afterwards the primary sends on both connections.
func openChannels(stream, snapshot *control) error {
	const about = "REPLCONF listening-port 1 version 9.1.2 capa eof "
	if _, err := snapshot.do(strings.Fields(about + "rdb-only 1 rdb-channel 1")...); err != nil {
		return err
	}
	if _, err := io.WriteString(snapshot.conn, "SYNC\r\n"); err != nil {
		return err
	}
	position, err := expectLine(snapshot, "$ENDOFF:")
	if err != nil {
		return err
	}
	var offset, db int64
	var history, client string
	if _, err := fmt.Sscan(position, &offset, &history, &db, &client); err != nil {
		return fmt.Errorf("$ENDOFF:%s: %w", position, err)
	}
	if _, err := stream.do(strings.Fields(about + "capa psync2 capa dual-channel set-rdb-client-id " + client)...); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(stream.conn, "PSYNC %s %d\r\n", history, offset+1); err != nil {
		return err
	}
	_, err = expectLine(stream, "+CONTINUE")
	return err
}

// expectLine skips empty lines, and returns what follows prefix in the next one.
func expectLine(c *control, prefix string) (string, error) {
	for {
		line, err := c.in.ReadString('\n')
		rest, found := strings.CutPrefix(strings.TrimSpace(line), prefix)
		if err != nil || found {
			return rest, err
		}
		if rest != "" {
			return "", fmt.Errorf("got %q instead of %s", rest, prefix)
		}
	}
}

// discard reads until the input ends with mark. Without a mark it reads until an error.
func (k *sink) discard(in io.Reader, mark []byte) error {
	buf := make([]byte, len(mark)+sinkRead) // it begins with the last bytes of earlier reads
	for mark == nil || !bytes.HasPrefix(buf, mark) {
		n, err := in.Read(buf[len(mark):])
		if err != nil {
			return err
		}
		copy(buf, buf[n:n+len(mark)])
		if k.rate > 0 {
			due := float64(k.received.Add(int64(n))) / k.rate
			time.Sleep(time.Duration(due*float64(time.Second)) - time.Since(k.begin))
		}
	}
	return nil
}
