package traffic

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/rng"
)

// ValueSize is the length in bytes of the values of a Checked load.
const ValueSize = 1024

// Protocol is the wire form of a Checked load. Its formats take the key's number and ValueSize.
type Protocol struct {
	get, hit, hitEnd string
	set, stored      string
}

// The protocols of Valkey and of memcached. Their keys are those of the template "key:############".
var (
	RESP = Protocol{
		get: "*2\r\n$3\r\nGET\r\n$16\r\nkey:%012[1]d\r\n", hit: "$%[2]d\r\n", hitEnd: "\r\n",
		set: "*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$%d\r\n", stored: "+OK\r\n",
	}
	Memcached = Protocol{
		get: "get key:%012[1]d\r\n", hit: "VALUE key:%012d 0 %d\r\n", hitEnd: "\r\nEND\r\n",
		set: "set key:%012d 0 0 %d\r\n", stored: "STORED\r\n",
	}
)

// Checked is a closed loop that writes or reads values which do not compress. Each key has its own value, and a read
// fails unless it returns exactly that.
type Checked struct {
	Protocol Protocol
	Write    bool
	Conns    int
	Pipeline int
	Total    int64
	Keys     Numbers             // shared by the connections, which take turns
	Done     func() bool         // if set, it says before each pipeline whether to stop
	Took     func(time.Duration) // if set, it gets the time of each pipeline; only for one connection
}

// Run sends the load to addr, and returns how many writes were refused. It calls ready when all connections stand, and
// over before it closes them.
func (load Checked) Run(addr string, ready, over func()) (refused int64, err error) {
	run := &checkedRun{Checked: load}
	conns := make([]net.Conn, load.Conns)
	for i := range conns {
		if conns[i], err = net.Dial("tcp", addr); err != nil {
			return 0, err
		}
		defer conns[i].Close()
	}
	ready()
	var clients sync.WaitGroup
	errs := make([]error, len(conns))
	for i, conn := range conns {
		clients.Go(func() { errs[i] = run.drive(conn) })
	}
	clients.Wait()
	over()
	return run.refused.Load(), errors.Join(errs...)
}

type checkedRun struct {
	Checked
	refused atomic.Int64
	mu      sync.Mutex // guards Keys, and Total, which counts down
}

// draw appends the keys of the next pipeline. There are none at the end.
func (run *checkedRun) draw(keys []uint64) []uint64 {
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.Done != nil && run.Done() {
		return nil
	}
	for ; len(keys) < run.Pipeline && run.Total > 0; run.Total-- {
		keys = append(keys, run.Keys.Next())
	}
	return keys
}

func (run *checkedRun) drive(conn net.Conn) error {
	if err := conn.SetDeadline(time.Now().Add(LoadTimeout)); err != nil {
		return err
	}
	in := bufio.NewReaderSize(conn, ReadBuffer)
	var requests, replies []byte
	for keys := run.draw(nil); len(keys) > 0; keys = run.draw(keys[:0]) {
		requests, replies = requests[:0], replies[:0]
		for _, key := range keys {
			requests, replies = run.appendExchange(requests, replies, key)
		}
		began := time.Now()
		if _, err := conn.Write(requests); err != nil {
			return err
		}
		size := len(replies) / len(keys)
		for i, key := range keys {
			if err := run.expect(in, replies[i*size:][:size]); err != nil {
				return fmt.Errorf("key %d: %w", key, err)
			}
		}
		if run.Took != nil {
			run.Took(time.Since(began))
		}
	}
	return nil
}

// appendExchange appends a request, and the reply that it should get.
func (run *checkedRun) appendExchange(requests, replies []byte, key uint64) ([]byte, []byte) {
	p := run.Protocol
	if run.Write {
		requests = appendValue(fmt.Appendf(requests, p.set, key, ValueSize), key)
		return append(requests, "\r\n"...), append(replies, p.stored...)
	}
	replies = appendValue(fmt.Appendf(replies, p.hit, key, ValueSize), key)
	return fmt.Appendf(requests, p.get, key, ValueSize), append(replies, p.hitEnd...)
}

// expect reads the first line by itself, because a miss or an error has no more.
func (run *checkedRun) expect(in *bufio.Reader, want []byte) error {
	line, err := in.ReadSlice('\n')
	rest, matches := bytes.CutPrefix(want, line)
	switch {
	case err != nil:
		return err
	case !matches && run.Write:
		run.refused.Add(1)
		return nil
	case !matches:
		return fmt.Errorf("got %q instead of the value", line)
	}
	got, err := in.Peek(len(rest))
	if err != nil {
		return err
	}
	if !bytes.Equal(got, rest) {
		return errors.New("got a wrong value")
	}
	_, err = in.Discard(len(rest))
	return err
}

func appendValue(dst []byte, key uint64) []byte {
	chance := rng.New(key)
	for range ValueSize / 8 {
		dst = binary.LittleEndian.AppendUint64(dst, chance.Uint64())
	}
	return dst
}
