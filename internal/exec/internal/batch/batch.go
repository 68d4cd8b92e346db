// Package batch cuts the replication stream of a primary into batches for a replica
// to apply. It parses and checks commands, but runs none.
//
// A unit is a single command, or a transaction from MULTI to EXEC. A batch holds whole
// units only. Either all of them need all partitions, or none does.
package batch

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
)

// Kind says what a replica does with a command.
type Kind uint8

// The kinds of commands.
const (
	Change Kind = iota // the replica runs the command's handler
	Inert              // the command changes no data, like PING and SELECT
	GetAck             // REPLCONF GETACK
	Multi
	Exec
)

// Command is one command of the stream.
type Command struct {
	Spec *command.Spec // nil for REPLCONF
	Argv [][]byte      // views of the input
	End  int           // the input offset just past this command
	DB   int           // the selected database after this command
	Kind Kind

	Offset int64 // the command's file offset, if it comes from an AOF

	// Body is set in the MULTI of a long transaction, which its EXEC follows at once. It decodes the commands between
	// them one by one, since all together would take several times the memory of the input.
	Body iter.Seq[*Command]
}

// Batch is a sequence of whole units, that is, single commands and complete transactions.
type Batch struct {
	Commands      []Command
	AllPartitions bool // the units need all partitions
	AckWanted     bool // one of the commands is REPLCONF GETACK
}

// UnitLen returns the number of commands in the unit that commands begins with.
func UnitLen(commands []Command) int {
	n := 1
	for commands[0].Kind == Multi && commands[n-1].Kind != Exec {
		n++
	}
	return n
}

// Units yields the units of commands, each with the index at which it starts.
func Units(commands []Command) iter.Seq2[int, []Command] {
	return func(yield func(int, []Command) bool) {
		for start := 0; start < len(commands); {
			end := start + UnitLen(commands[start:])
			if !yield(start, commands[start:end]) {
				return
			}
			start = end
		}
	}
}

// Decoder splits one replication stream into batches. Its work is linear in the length of the stream, even if the bytes
// arrive in small pieces.
type Decoder struct {
	Table     *command.Table
	Databases int // number of databases on this server
	DB        int // the selected database at the start of the next input

	commands []Command
	args     [][]byte
	parser   resp.Parser
	scanned  int // bytes of whole commands in the unfinished transaction that the input begins with
	// scannedArgs is how many arguments those bytes have, and scannedDB is the database that they leave selected.
	scannedArgs, scannedDB int
}

var (
	errIncomplete = errors.New("the unit has not arrived in full")
	errLong       = errors.New("the transaction is too long to decode at once")
	errNotArray   = errors.New("protocol error: a command is not an array of strings")
	errNesting    = errors.New("MULTI and EXEC do not match")
)

// Next returns the batch that input begins with. It ends with the unit that reaches limit
// commands, and is empty if no unit is complete. The batch is valid until the next call,
// whose input must start at the End of its last command. Next returns an error only once it
// has returned all units before the bad one.
func (d *Decoder) Next(input []byte, limit int) (Batch, error) {
	d.reset()
	if d.scanned > 0 {
		exec, err := d.scanToExec(input)
		switch {
		case err == errIncomplete:
			return Batch{}, nil
		case err != nil:
			return Batch{}, err
		case d.scannedArgs > maxKept:
			return d.long(input, exec), nil
		}
	}
	var b Batch
	for pos := 0; pos < len(input) && len(d.commands) < limit; {
		allPartitions, ack, err := d.unit(input, pos)
		switch {
		case pos > 0 && (err != nil || allPartitions != b.AllPartitions):
			d.parser.Reset() // the next call starts this unit again
			return b, nil
		case err == errIncomplete || err == errLong:
			if n := len(d.commands); n > 0 {
				d.scanned, d.scannedDB, d.scannedArgs = d.commands[n-1].End, d.commands[n-1].DB, len(d.args)
			}
			if err == errLong {
				return d.Next(input, limit)
			}
			return b, nil
		case err != nil:
			return b, err
		}
		b = Batch{d.commands, allPartitions, b.AckWanted || ack}
		last := &d.commands[len(d.commands)-1]
		pos, d.DB = last.End, last.DB
	}
	return b, nil
}

// Arriving tells where in the input the value of an unfinished command will lie, after Next
// has returned an empty batch. It returns 0, 0 in a transaction, or if no value is arriving.
func (d *Decoder) Arriving() (from, to int) {
	if d.scanned > 0 || !d.parser.Pending() {
		return 0, 0
	}
	return d.parser.Value()
}

// maxKept is the largest capacity of the argument slice that a Decoder keeps between batches. A transaction with more
// arguments is long.
const maxKept = 32 << 10

// reset forgets the last batch. Its views must not keep a large input alive.
func (d *Decoder) reset() {
	clear(d.args)
	d.commands, d.args = d.commands[:0], d.args[:0]
	if cap(d.args) > maxKept {
		d.commands, d.args = nil, nil
	}
}

// scanToExec continues through an unfinished transaction, and returns its EXEC, without arguments.
func (d *Decoder) scanToExec(input []byte) (exec Command, err error) {
	for {
		c := Command{End: d.scanned, DB: d.scannedDB}
		err := d.decode(input, &c)
		d.scannedArgs += len(c.Argv)
		d.reset()
		switch {
		case err != nil:
			return c, err
		case c.Kind == Multi:
			return c, errNesting
		case c.Kind == Exec:
			d.scanned, c.Argv = 0, execArgv
			return c, nil
		}
		d.scanned, d.scannedDB = c.End, c.DB
	}
}

var execArgv = [][]byte{[]byte("EXEC")}

// long returns the batch for the long transaction that input begins with, which scanToExec has checked.
func (d *Decoder) long(input []byte, exec Command) Batch {
	multi := Command{DB: d.DB}
	_ = d.decode(input, &multi)
	first := multi
	multi.Body = func(yield func(*Command) bool) {
		inner, c := Decoder{Table: d.Table, Databases: d.Databases}, first
		for {
			inner.reset()
			c = Command{End: c.End, DB: c.DB}
			_ = inner.decode(input, &c)
			if c.Kind == Exec || !yield(&c) {
				return
			}
		}
	}
	d.DB = exec.DB
	return Batch{Commands: []Command{multi, exec}, AllPartitions: true, AckWanted: true}
}

// unit decodes the command or transaction at input[pos:], and appends its fully received commands to d.commands.
func (d *Decoder) unit(input []byte, pos int) (allPartitions, ack bool, err error) {
	for db, inMulti := d.DB, false; ; {
		n := len(d.commands)
		d.commands = append(d.commands, Command{})
		c := &d.commands[n]
		c.End, c.DB = pos, db
		if err := d.decode(input, c); err != nil {
			d.commands = d.commands[:n]
			return false, false, err
		}
		switch c.Kind {
		case Change:
			usesOtherKeys := c.Spec.Any(command.UndeclaredKeys | command.LinkedKeys)
			allPartitions = allPartitions || c.Spec.NeedsAllPartitions(c.Argv) || inMulti && usesOtherKeys
		case GetAck:
			ack = true
		case Multi, Exec:
			if inMulti != (c.Kind == Exec) {
				return false, false, errNesting
			}
			inMulti = !inMulti
		}
		pos, db = c.End, c.DB
		if !inMulti {
			return allPartitions, ack, nil
		}
		if len(d.args) > maxKept {
			return false, false, errLong
		}
	}
}

// decode parses the next command of input into c. On entry, c.End and c.DB hold the values of the previous command.
func (d *Decoder) decode(input []byte, c *Command) error {
	for c.End < len(input) && input[c.End] != '*' {
		if b := input[c.End]; b != '\n' && b != '\r' { // a primary may send empty lines
			return errNotArray
		}
		c.End++
	}
	first := len(d.args)
	args, n, err := d.parser.Next(input[c.End:], d.args, resp.Limits{MaxBulk: math.MaxInt})
	switch {
	case err != nil:
		return err
	case n == 0:
		return errIncomplete
	case len(args) == first:
		return errNotArray
	}
	d.args, c.Argv, c.End = args, args[first:], c.End+n
	if err := d.classify(c); err != nil {
		return c.Failed(err)
	}
	return nil
}

// CommandError is the failure of one command of the stream.
type CommandError struct {
	Name string // the command name as sent, lowercased; at most 64 bytes
	err  error
}

// Error returns the text of err.
func (e *CommandError) Error() string { return e.err.Error() }

// Unwrap returns err.
func (e *CommandError) Unwrap() error { return e.err }

// Failed returns err as a *CommandError of c.
func (c *Command) Failed(err error) error {
	name := c.Argv[0]
	return &CommandError{Name: strings.ToLower(string(name[:min(len(name), 64)])), err: err}
}

// classify sets c.Spec and c.Kind. It updates c.DB if c is a SELECT, and c.Argv if c is a PING with a shard's record.
func (d *Decoder) classify(c *Command) (err error) {
	name := c.Argv[0]
	if command.Is(name, "replconf") {
		c.Kind = Inert
		if len(c.Argv) > 1 && command.Is(c.Argv[1], "getack") {
			c.Kind = GetAck
		}
		return nil
	}
	named := d.Table.LookupReplayed(name)
	if named == nil {
		return fmt.Errorf("unknown command %.64q", name) // omit the arguments, which are user data
	}
	if c.Spec, err = command.Resolve(named, c.Argv); err != nil || c.Spec.Replayed() {
		return err
	}
	c.Kind = Inert
	switch c.Spec.Name {
	case "ping":
		if argv := feed.UnwrapRecord(c.Argv); argv != nil {
			c.Argv, c.Kind = argv, Change
			return d.classify(c)
		}
	case "multi":
		c.Kind = Multi
	case "exec":
		if len(c.Argv) > 1 { // a primary evaluates the conditions of EXEC and never propagates them
			return command.ErrArity(c.Spec)
		}
		c.Kind = Exec
	case "discard":
		return errNesting
	case "select":
		db, ok := num.ParseInt(c.Argv[1])
		if !ok || db < 0 || db >= int64(d.Databases) {
			return fmt.Errorf("the primary selects database %.20s, but this server has only %d databases",
				c.Argv[1], d.Databases)
		}
		c.DB = int(db)
	}
	return nil
}
