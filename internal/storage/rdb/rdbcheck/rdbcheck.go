// Package rdbcheck examines RDB files without loading them. Like valkey-check-rdb, it
// reports what is at each offset, any error and what was being read at the time, and
// the totals.
//
// It reads the same records as rdb.Load, but continues where a server would refuse: it
// accepts other versions, and skips modules and functions.
package rdbcheck

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/rdb/envelope"
)

// Options configure Check.
type Options struct {
	Name  string      // the file's name, for the report
	Clock clock.Clock // for counting expired keys; nil: the real one
	// Values validates the values. With nil, rdb.Skip checks only their framing.
	Values Values
	// Counted, unless nil, is called when the counts have been printed.
	Counted func()
}

// Values validates the values of a file.
type Values interface {
	// Value reads a key's value from r, and returns an error if it is invalid. key is valid only during the call. m
	// holds only the key's expiry.
	Value(db uint64, key []byte, m rdb.Meta, typ byte, r *rdb.Reader) error
}

// Result is what was found.
type Result struct {
	OK      bool
	Size    int64 // the RDB's size in bytes, or the offset of the error
	Version int
	Aux     []Aux
	Finding *Finding // nil if OK
	Counts
}

// Aux is an AUX record, a named piece of metadata about the file.
type Aux struct{ Name, Value string }

// Finding describes an error in a file: its offset, and what was being read. Key is nil and Type is "" if no key or
// type was being read.
type Finding struct {
	Offset      int64
	Text, Doing string
	Key         []byte
	Type        string
}

// Counts holds the numbers of keys, functions and scripts that were read.
type Counts struct {
	Keys, Expires, Expired, Functions, Scripts int64
}

// Check reads a whole RDB file from r, prints a report to w and returns what it found.
// Write errors are ignored. It may read ahead of the file's end; Result.Size says where that is.
func Check(r io.Reader, w io.Writer, o Options) Result {
	source, err := envelope.Open(r)
	in := rdb.NewReader(source)
	if o.Clock == nil {
		o.Clock = clock.Real
	}
	if o.Values == nil {
		o.Values = outerForm{}
	}
	c := &checker{
		source: source, r: in, w: w, o: &o, doing: "start",
		now: int64(clock.Millis(o.Clock)), meta: rdb.NoMeta, typ: noType, selected: map[uint64]bool{},
	}
	fmt.Fprintf(w, "[offset 0] Checking RDB file %s\n", o.Name)
	in.StartChecksum()
	if err == nil {
		err = c.run()
	}
	c.Version = c.file.Version
	if err != nil {
		c.fail(c.finding(err))
		return c.Result
	}
	c.OK, c.Size = true, source.Position(in.Offset())
	fmt.Fprintf(w, verdict, c.Size, 0)
	c.succeed()
	return c.Result
}

// outerForm implements Values by skipping each value, which checks only its framing.
type outerForm struct{}

func (outerForm) Value(_ uint64, _ []byte, _ rdb.Meta, typ byte, r *rdb.Reader) error {
	return rdb.Skip(r, typ)
}

const verdict = "[offset %d] Check RDB returned error code %d (0 means success)\n"

const noType = -1

// checker is the state of one Check.
type checker struct {
	Result
	source   envelope.File
	r        *rdb.Reader
	w        io.Writer
	o        *Options
	now      int64 // Unix milliseconds
	file     rdb.FileVersion
	doing    string // what is being read, for the report
	db       uint64
	selected map[uint64]bool // databases that have been reported
	meta     rdb.Meta        // the next key's metadata
	typ      int             // type being read, or noType
	key      []byte          // key being read
	hasKey   bool
	end      bool
}

// errEnd is the message that valkey-check-rdb prints for any damage without a more specific one.
var errEnd = errors.New("Unexpected EOF reading RDB file")

func (c *checker) run() error {
	if err := c.header(); err != nil {
		return err
	}
	for !c.end {
		if err := c.record(); err != nil {
			return err
		}
	}
	if err := c.footer(); err != nil {
		return err
	}
	return c.source.End(c.r)
}

func (c *checker) header() (err error) {
	c.file, err = c.r.ReadVersion()
	var bad *rdb.Error
	switch {
	case errors.As(err, &bad) && bad.Kind == rdb.Refused:
		return errors.New("Wrong signature trying to load DB from file")
	case err != nil:
		return err
	case c.file.Impossible():
		return fmt.Errorf("Can't handle RDB format version %d", c.file.Version)
	case c.file.Foreign():
		c.info("Foreign RDB version %d detected", c.file.Version)
	case c.file.Future():
		c.info("Future RDB version %d detected", c.file.Version)
	}
	return nil
}

func (c *checker) footer() error {
	if !c.file.HasChecksum() {
		return nil
	}
	c.doing = "check-sum"
	want := c.r.Checksum()
	got, err := c.r.Uint64()
	switch {
	case err != nil:
		return err
	case got == 0 && c.source.Compressed():
	case got == 0:
		c.info("RDB file was saved with checksum disabled: no check performed.")
	case got != want:
		return errors.New("RDB CRC error")
	default:
		c.info("Checksum OK")
	}
	return nil
}

// info prints a line of the report, prefixed with the current offset.
func (c *checker) info(format string, args ...any) {
	fmt.Fprintf(c.w, "[offset %d] %s\n", c.r.Offset(), fmt.Sprintf(format, args...))
}

// locate returns the offset and the message to report for err.
func (c *checker) locate(err error) (offset int64, text string) {
	var bad *rdb.Error
	if errors.As(err, &bad) {
		return bad.Offset, describe(bad)
	}
	return c.r.Offset(), err.Error()
}

func (c *checker) finding(err error) *Finding {
	f := &Finding{Doing: c.doing}
	f.Offset, f.Text = c.locate(err)
	if c.hasKey {
		f.Key = c.key
	}
	if c.typ != noType {
		f.Type = rdb.TypeName(byte(c.typ))
	}
	return f
}

func (c *checker) fail(f *Finding) {
	c.Finding, c.Size = f, f.Offset
	fmt.Fprintf(c.w, "--- RDB ERROR DETECTED ---\n[offset %d] %s\n", f.Offset, f.Text)
	fmt.Fprintf(c.w, "[additional info] While doing: %s\n", f.Doing)
	if c.hasKey {
		fmt.Fprintf(c.w, "[additional info] Reading key '%s'\n", printable(c.key))
	}
	if c.typ != noType {
		fmt.Fprintf(c.w, "[additional info] Reading type %d (%s)\n", c.typ, f.Type)
	}
	c.counts()
	fmt.Fprintf(c.w, verdict, f.Offset, 1)
}

// describe formats a read error as valkey-check-rdb does.
func describe(e *rdb.Error) string {
	switch {
	case e.Err != nil:
		return fmt.Sprintf("%s: %v", e.Msg, e.Err)
	case e.Kind == rdb.Corrupt:
		return e.Internal()
	}
	return e.Msg
}

func (c *checker) succeed() {
	if !c.file.Accepted(false) {
		c.info(`\o/ RDB looks OK, but loading requires config 'rdb-version-check relaxed'`)
	} else {
		c.info(`\o/ RDB looks OK! \o/`)
	}
	c.counts()
}

func (c *checker) counts() {
	fmt.Fprintf(c.w, "[info] %d keys read\n[info] %d expires\n[info] %d already expired\n[info] %d functions\n",
		c.Keys, c.Expires, c.Expired, c.Functions)
	if c.Scripts > 0 {
		fmt.Fprintf(c.w, "[info] %d lua scripts read\n", c.Scripts)
	}
	if c.o.Counted != nil {
		c.o.Counted()
	}
}

// printable is p up to the first zero byte, with other control bytes replaced:
// what a file holds must not steer a terminal.
func printable(p []byte) []byte {
	p, _, _ = bytes.Cut(p, []byte{0})
	out := bytes.Clone(p)
	for i, b := range out {
		if b < ' ' || b == 0x7f {
			out[i] = '?'
		}
	}
	return out
}
