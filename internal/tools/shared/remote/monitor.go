package remote

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"math"
	"os"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

const (
	maxMonitorLine = 1 << 20 // bytes
	maxMonitorLag  = 5       // seconds
)

// ErrMonitorLags ends a monitor that reads more slowly than the server writes. By default a server buffers the
// unread lines without limit, and evicts keys to make room for them.
var ErrMonitorLags = errors.New("the output of MONITOR arrives too slowly")

// MonitorLine is a line of MONITOR, such as +1700000000.000001 [0 127.0.0.1:50000] "get" "k". It may hold a password.
type MonitorLine []byte

// Call is a command that a server has run, with or without success.
type Call struct {
	DB     int
	Client string   // the client's address, or "lua" for a script
	Argv   [][]byte // never empty
}

// StartMonitor turns the connection into a monitor. The caller must go on to call ReadMonitor or Close.
func (c *Conn) StartMonitor(ctx context.Context) error {
	_, err := c.Do(ctx, "MONITOR")
	return err
}

// ReadMonitor passes each line to visit, and closes the connection when it returns. The end of ctx is no error.
//
// visit must not block, and may use or change the line only until it returns. A line of over 1 MB is passed as nil.
func (c *Conn) ReadMonitor(ctx context.Context, visit func(MonitorLine)) error {
	defer c.Close()
	err := c.Exchange(ctx, func(conn *client.Conn) (err error) {
		var line MonitorLine
		leastAge := int64(math.MaxInt64) // stands for the difference between the two clocks
		for {
			if line, err = readMonitorLine(conn.In, line[:0]); err != nil {
				return err
			}
			if second, ok := line.second(); ok {
				age := clock.Real.Wall().Unix() - second
				leastAge = min(leastAge, age)
				if age-leastAge > maxMonitorLag {
					return ErrMonitorLags
				}
			}
			if len(line) > maxMonitorLine {
				visit(nil)
			} else {
				visit(line)
			}
		}
	})
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// readMonitorLine appends the next line to line. Soon after maxMonitorLine bytes it discards the rest.
func readMonitorLine(in *bufio.Reader, line []byte) ([]byte, error) {
	for {
		part, err := in.ReadSlice('\n')
		if len(line) <= maxMonitorLine {
			line = append(line, part...)
		}
		isIdle := errors.Is(err, os.ErrDeadlineExceeded) // a server without traffic sends nothing
		if !isIdle && !errors.Is(err, bufio.ErrBufferFull) {
			return line, err
		}
	}
}

// second returns the line's time, in seconds since the epoch.
func (l MonitorLine) second() (second int64, ok bool) {
	digits, _, _ := bytes.Cut(l, []byte("."))
	second, err := strconv.ParseInt(string(digits), 10, 64) // takes the leading + for a sign
	return second, err == nil
}

// Client returns the Client of the line's call, without the cost of parsing the arguments.
func (l MonitorLine) Client() []byte {
	_, client, _ := l.split()
	return client
}

func (l MonitorLine) split() (db, client, quoted []byte) {
	_, rest, _ := bytes.Cut(l, []byte(" ["))
	db, rest, _ = bytes.Cut(rest, []byte(" "))
	client, quoted, _ = bytes.Cut(rest, []byte("] "))
	return db, client, quoted
}

// Parse returns the call in a well-formed line. It unquotes the arguments in place, so they share the line's memory.
func (l MonitorLine) Parse() (call Call, ok bool) {
	db, client, quoted := l.split()
	number, err := strconv.Atoi(string(db))
	argv, ok := resp.AppendWords(nil, quoted)
	return Call{DB: number, Client: string(client), Argv: argv}, ok && err == nil && len(argv) > 0
}
