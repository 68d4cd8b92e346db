package session

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/format"
)

// Here the client poses as a replica. After SYNC or PSYNC, a primary sends a snapshot as an RDB file, and then the
// stream of its writes. SaveRDB keeps the file and hangs up. followPrimary discards the file and prints the stream. The
// file is not an ordinary reply, so both read it from the connection's buffer, without the RESP parser.

// markSize is the length of the mark that ends an RDB file of unknown size.
const markSize = 40

// transfer is what a primary announces in reply to SYNC or PSYNC.
type transfer struct {
	partial bool   // no RDB file follows
	size    int64  // of the file, if there is no mark
	mark    []byte // follows the file
}

// Replicate poses as a replica and prints the primary's commands, until the connection fails.
func (s *Session) Replicate() error {
	s.replconf("capa", "eof")
	s.replconf("rdb-filter-only", "")
	if err := s.Conn.Send([]string{"SYNC"}); err != nil {
		return s.connectionLost(err)
	}
	return s.followPrimary()
}

// SaveRDB fetches a snapshot into the file at path, or to standard output if path is "-".
// It closes the connection. A failed transfer leaves an existing file as it was.
func (s *Session) SaveRDB(path string, onlyFunctions bool) error {
	defer s.Close()
	s.replconf("capa", "eof")
	s.replconf("rdb-only", "1")
	if onlyFunctions && !s.replconf("rdb-filter-only", "functions") {
		return errors.New("Failed requesting functions only RDB from server, aborting")
	}
	if err := s.Conn.Send([]string{"SYNC"}); err != nil {
		return Failure(err)
	}

	t, err := s.awaitTransfer()
	if err != nil {
		return err
	}
	if t.mark != nil {
		s.Logf("SYNC sent to primary, writing bytes of bulk transfer until EOF marker to '%s'", path)
	} else {
		s.Logf("SYNC sent to primary, writing %d bytes to '%s'", t.size, path)
	}

	err = s.writeFile(path, func(w io.Writer) error { return t.copy(w, s.Conn.In) })
	switch {
	case vfs.Step(err) == "open":
		return fmt.Errorf("Error opening '%s': %s", path, vfs.Reason(err))
	case vfs.Step(err) != "":
		return errors.New("Error writing data to file: " + vfs.Reason(err))
	case err != nil:
		return errors.New("I/O Error reading RDB payload from socket")
	case t.mark != nil:
		s.Logf("Transfer finished with success after %d bytes", t.size)
	default:
		s.Logf("Transfer finished with success.")
	}
	return nil
}

// writeFile replaces a regular file atomically, and keeps its permissions. It writes to a device or a pipe directly.
func (s *Session) writeFile(path string, write func(io.Writer) error) error {
	if path == "-" {
		return write(s.Out)
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}

	fs := vfs.OS("")
	temp := path + ".tmp-" + rng.Hex(8)
	info, err := fs.Stat(path)
	if err != nil {
		return vfs.ReplaceFile(fs, path, temp, 0o644, write)
	}

	if info.Mode().IsRegular() {
		return vfs.ReplaceFile(fs, path, temp, info.Mode().Perm(), write)
	}
	device, err := fs.OpenFile(path, vfs.Write, 0)
	if err != nil {
		return err
	}
	return errors.Join(write(device), device.Close())
}

// replconf reports whether the server accepts an option. Older servers lack some.
func (s *Session) replconf(name, value string) bool {
	s.Logf("sending REPLCONF %s %s", name, value)
	_, err := s.Conn.Do("REPLCONF", name, value)
	if err != nil {
		s.Logf("REPLCONF %s error: %s", name, Reason(err))
	}
	return err == nil
}

// awaitTransfer reads the reply to SYNC or PSYNC up to the start of the RDB file. The file begins with "$SIZE", or
// with "$EOF:MARK" if the primary streams it and does not know its size yet.
func (s *Session) awaitTransfer() (transfer, error) {
	for {
		line, err := s.Conn.In.ReadString('\n')
		if err != nil {
			return transfer{}, errors.New("Error reading bulk length while SYNCing")
		}
		line = strings.TrimSuffix(line, "\n")
		if line == "" { // the primary is still preparing the file
			continue
		}
		if line[0] == '+' {
			s.Logf("PSYNC replied %s", line)
			if strings.HasPrefix(line, "+CONTINUE") {
				return transfer{partial: true}, nil
			}
			continue
		}

		if mark, ok := strings.CutPrefix(line, "$EOF:"); ok && len(mark) >= markSize {
			return transfer{mark: []byte(mark[:markSize])}, nil
		}
		size, err := strconv.ParseUint(strings.Trim(line, "$\r"), 10, 63)
		if err != nil {
			return transfer{}, errors.New("SYNC with primary failed: " + line)
		}
		return transfer{size: int64(size)}, nil
	}
}

// copy moves the RDB file from in to w, without the mark, and sets its size.
//
// With a mark, it consumes nothing beyond that, because the stream of writes follows in the same buffer.
func (t *transfer) copy(w io.Writer, in *bufio.Reader) error {
	if t.mark == nil {
		_, err := io.CopyN(w, in, t.size)
		return err
	}
	for {
		window, err := in.Peek(max(markSize, in.Buffered()))
		if err != nil {
			return err
		}
		n := bytes.Index(window, t.mark)
		if n == 0 {
			_, err = in.Discard(markSize)
			return err
		}
		if n < 0 {
			n = len(window) - (markSize - 1) // the rest may start the mark
		}
		if _, err := w.Write(window[:n]); err != nil {
			return err
		}
		_, _ = in.Discard(n) // they are buffered
		t.size += int64(n)
	}
}

// followPrimary skips the snapshot that SYNC or PSYNC has asked for, and prints what follows.
func (s *Session) followPrimary() error {
	t, err := s.awaitTransfer()
	if err != nil {
		return Fatal{err}
	}

	done := "Full resync done"
	switch {
	case t.partial:
		s.Logf("Partial resync with primary...")
		done = "Partial resync done"
	case t.mark != nil:
		s.Logf("Full resync with primary, discarding bytes of bulk transfer until EOF marker...")
	default:
		s.Logf("Full resync with primary, discarding %d bytes of bulk transfer...", t.size)
	}
	if t.copy(io.Discard, s.Conn.In) != nil {
		return Fatal{errors.New("Error reading RDB payload while Full resyncing")}
	}
	if t.mark == nil {
		s.Logf("%s. Logging commands from primary.", done)
	} else {
		s.Logf("%s after %d bytes. Logging commands from primary.\nsending REPLCONF ACK 0", done, t.size+markSize)
		s.acknowledge()
	}
	defer func(style format.Style) { s.Format.Style = style }(s.Format.Style)
	s.Format.Style = format.CSV
	return s.showForever()
}

// acknowledge asks the primary each second to start its stream, until it does. A primary ignores an
// acknowledgement that comes before it has noticed the end of the transfer.
func (s *Session) acknowledge() {
	defer s.Conn.Socket.SetReadDeadline(time.Time{})
	for {
		_ = s.Conn.Send([]string{"REPLCONF", "ACK", "0"}) // the next read reports a failure
		_ = s.Conn.Socket.SetReadDeadline(clock.Deadline(time.Second))
		if _, err := s.Conn.In.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
	}
}
