package cells

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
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

// channel is one of the two connections of a sync. What the primary sends there is not RESP.
type channel struct {
	*testkit.Client
	in *bufio.Reader
}

// openChannel sends REPLCONF with options, and then a command whose answer is left to the caller.
func openChannel(s *server, options string, command ...string) channel {
	c := s.Dial()
	c.MustDo(strings.Fields("REPLCONF listening-port 1 version 9.1.2 capa eof " + options)...)
	c.Send(command...)
	return channel{c, bufio.NewReader(c.Conn())}
}

// expectLine skips empty lines, and returns what follows prefix in the next one.
func (c channel) expectLine(prefix string) string {
	line := ""
	for line == "" {
		line = strings.TrimSpace(rig.Checked(c.in.ReadString('\n')))
	}
	rest, found := strings.CutPrefix(line, prefix)
	if !found {
		rig.Failf("got %q instead of %s", line, prefix)
	}
	return rest
}

// fullSync returns when a sink has read the whole snapshot of s.
func fullSync(s *server, rate float64) {
	k := &sink{rate: rate, begin: time.Now()}
	var reading sync.WaitGroup
	defer reading.Wait()

	snapshot := openChannel(s, "rdb-only 1 rdb-channel 1", "SYNC")
	defer snapshot.Close()
	var offset, db int64
	var history, client string
	rig.Checked(fmt.Sscan(snapshot.expectLine("$ENDOFF:"), &offset, &history, &db, &client))

	options := "capa psync2 capa dual-channel set-rdb-client-id " + client
	stream := openChannel(s, options, "PSYNC", history, fmt.Sprint(offset+1))
	defer stream.Close()
	stream.expectLine("+CONTINUE")
	reading.Go(func() { _ = k.discard(stream.in, nil) }) // it ends with the connection

	mark := snapshot.expectLine("$EOF:")
	harness.Must(k.discard(snapshot.in, []byte(mark)))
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
