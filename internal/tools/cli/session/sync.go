package session

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/format"
)

// Here the client poses as a replica. After SYNC or PSYNC, a primary sends a snapshot as an RDB file, and then the
// stream of its writes. SaveRDB keeps the file and hangs up. followPrimary discards the file and prints the stream. The
// file is not an ordinary reply, so both read it from the connection's buffer, without the RESP parser.

// transfer is what a primary announces in reply to SYNC or PSYNC.
type transfer struct {
	partial bool // no RDB file follows
	file    *client.Snapshot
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
	if t.partial {
		return errors.New("SYNC with primary failed: it sends no snapshot")
	}
	if t.file.Streamed() {
		s.Logf("SYNC sent to primary, writing bytes of bulk transfer until EOF marker to '%s'", path)
	} else {
		s.Logf("SYNC sent to primary, writing %d bytes to '%s'", t.file.Size, path)
	}

	err = s.writeFile(path, func(w io.Writer) error { return t.copy(w) })
	switch {
	case vfs.Step(err) == "open":
		return fmt.Errorf("Error opening '%s': %s", path, vfs.Reason(err))
	case vfs.Step(err) != "":
		return errors.New("Error writing data to file: " + vfs.Reason(err))
	case err != nil:
		return errors.New("I/O Error reading RDB payload from socket")
	case t.file.Streamed():
		s.Logf("Transfer finished with success after %d bytes", t.file.Size)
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
		return vfs.ReplaceFile(fs, path, temp, 0o600, write)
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

// awaitTransfer reads the reply to SYNC or PSYNC up to the start of the RDB file.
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

		file, err := client.OpenSnapshot(line, s.Conn.In)
		if err != nil {
			return transfer{}, errors.New("SYNC with primary failed: " + line)
		}
		return transfer{file: file}, nil
	}
}

// copy moves the RDB file, if there is one, to w.
func (t transfer) copy(w io.Writer) (err error) {
	if !t.partial {
		_, err = io.Copy(w, t.file)
	}
	return err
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
	case t.file.Streamed():
		s.Logf("Full resync with primary, discarding bytes of bulk transfer until EOF marker...")
	default:
		s.Logf("Full resync with primary, discarding %d bytes of bulk transfer...", t.file.Size)
	}
	if t.copy(io.Discard) != nil {
		return Fatal{errors.New("Error reading RDB payload while Full resyncing")}
	}
	if t.partial || !t.file.Streamed() {
		s.Logf("%s. Logging commands from primary.", done)
	} else {
		s.Logf("%s after %d bytes. Logging commands from primary.\nsending REPLCONF ACK 0",
			done, t.file.Size+client.MarkSize)
		s.acknowledge()
	}
	defer func(style format.Style) { s.Format.Style = style }(s.Format.Style)
	if s.Format.Style != format.CSV {
		s.Format.Style = format.Commands
	}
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
