// Package replstream cuts a replication stream into its commands, and names the positions between them.
package replstream

import (
	"errors"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
)

// Entry is one command of a replication stream. A PING that holds a shard's record appears as QUORUM RECORD.
type Entry struct {
	Args [][]byte // views of the input; the slice itself is valid until the next entry
	// Position is where its transaction begins, or the command itself outside of one.
	Position Position
	DB       int // the database in which the command runs
	// IsEffect is false for what only structures the stream, such as SELECT, MULTI and PING.
	IsEffect bool
	// Time is the value of a timestamp entry in Unix milliseconds, and 0 for other entries. All earlier effects
	// happened by then.
	Time int64
}

// Scanner cuts a replication stream into entries. Its work is linear, however the bytes arrive.
type Scanner struct {
	// Whole is the position after the last complete transaction or single command.
	Whole Position

	next    Position // after the last entry
	inMulti bool
	parser  resp.Parser
	args    [][]byte
}

// NewScanner returns a scanner for a stream that begins at start.
func NewScanner(start Position) *Scanner { return &Scanner{Whole: start, next: start} }

// Offset returns where the next entry begins.
func (s *Scanner) Offset() int64 { return s.next.Offset }

var (
	errNoCommand = errors.New("expected a command")
	errNesting   = errors.New("MULTI and EXEC do not match")
	errDatabase  = errors.New("SELECT names no database")
)

// Next fills in the entry that input begins with, and reports whether that has arrived in full. input is the stream
// from Offset on. After an error the scanner is of no more use.
func (s *Scanner) Next(input []byte, e *Entry) (ok bool, err error) {
	if len(input) < 2 {
		return false, nil
	}
	if input[0] != '*' || input[1] < '1' || input[1] > '9' { // the parser would take inline and empty requests
		return false, errNoCommand
	}
	args, n, err := s.parser.Next(input, s.args[:0], resp.Limits{MaxBulk: math.MaxInt / 4})
	if err != nil || n == 0 {
		return false, err
	}
	s.args = args
	*e = Entry{Args: args, Position: s.Whole, DB: s.next.DB}
	if err := s.classify(e); err != nil {
		return false, err
	}
	s.next.Offset += int64(n)
	if !s.inMulti {
		s.Whole = s.next
	}
	return true, nil
}

func (s *Scanner) classify(e *Entry) error {
	switch name := e.Args[0]; {
	case command.Is(name, "select"):
		db, ok := onlyNumber(e.Args)
		if !ok || db > math.MaxInt32 {
			return errDatabase
		}
		s.next.DB = int(db)
	case command.Is(name, "multi"), command.Is(name, "exec"):
		if s.inMulti != command.Is(name, "exec") {
			return errNesting
		}
		s.inMulti = !s.inMulti
	case command.Is(name, "ping"):
		if time, ok := onlyNumber(e.Args); ok && !s.inMulti {
			e.Time = time
		}
		if args := feed.UnwrapRecord(e.Args); args != nil {
			e.Args, e.IsEffect = args, true
		}
	case command.Is(name, "replconf"):
	default:
		e.IsEffect = true
	}
	return nil
}

// onlyNumber returns the argument of a command that has just one, if that is a number and not negative.
func onlyNumber(args [][]byte) (n int64, ok bool) {
	if len(args) != 2 {
		return 0, false
	}
	n, ok = num.ParseInt(args[1])
	return n, ok && n >= 0
}

// Record returns the new record of the shard, or nil if the entry is another command.
func (e *Entry) Record() []byte {
	if len(e.Args) == 3 && command.Is(e.Args[0], "quorum") && command.Is(e.Args[1], "record") {
		return e.Args[2]
	}
	return nil
}
