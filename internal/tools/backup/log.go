package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/glob"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
)

// Filter selects effects. A field that is zero allows all.
type Filter struct {
	Since, Until time.Time // the first is included, and the second is not
	Command      string    // in any case, without a subcommand
	Key          string    // a glob pattern for any of the keys
}

// admits reports whether a time in milliseconds since the epoch is in the filter's range.
func (f Filter) admits(time int64) bool { return !f.isEarly(time) && !f.isLate(time) }

func (f Filter) isEarly(time int64) bool { return !f.Since.IsZero() && time < f.Since.UnixMilli() }

func (f Filter) isLate(time int64) bool { return !f.Until.IsZero() && time >= f.Until.UnixMilli() }

const logHeader = "TIME                      POSITION              DB  COMMAND AND KEYS"

// logPrinter prints effects. Each gets the time of the next timestamp, so a restore until that time leaves it out.
type logPrinter struct {
	Filter
	out   *bufio.Writer
	specs map[string]*command.Spec

	reached archive.Position // in the stream
	lines   []string         // wait for their time
}

// Log prints a line for each effect in the archive that the filter selects. It goes on after a damaged segment, and
// then fails in the end.
func (s Selection) Log(ctx context.Context, filter Filter) error {
	h, err := s.history(ctx)
	if err != nil {
		return err
	}
	p := &logPrinter{Filter: filter, out: bufio.NewWriter(s.Out.Out), specs: map[string]*command.Spec{}}
	for _, spec := range builtin.Commands() {
		p.specs[spec.Name] = spec
	}
	fmt.Fprintln(p.out, logHeader)
	var problems error
	for _, stream := range h.streams {
		problems = errors.Join(problems, p.printStream(ctx, stream))
	}
	return errors.Join(problems, p.out.Flush())
}

// inRange returns the segments that may have effects in the filter's range of time.
func (f Filter) inRange(segments []*archive.Segment) []*archive.Segment {
	if i := slices.IndexFunc(segments, func(s *archive.Segment) bool { return f.isLate(s.Last) }); i >= 0 {
		segments = segments[:i+1]
	}
	// The effects at the end of a segment get their time from a later one.
	i := len(segments)
	for i > 0 && (segments[i-1].Last == 0 || !f.isEarly(segments[i-1].Last)) {
		i--
	}
	return segments[max(i-1, 0):]
}

func (p *logPrinter) printStream(ctx context.Context, stream *archive.Stream) (problems error) {
	segments := p.inRange(stream.Segments)
	p.reached = archive.Position{ID: segments[0].Start.ID, Offset: segments[0].Start.Offset}
	var last int64 // timestamp
	err := archive.ReadEach(ctx, segments, func(s *archive.Segment, content []byte, err error) error {
		if s.End.Offset <= p.reached.Offset { // a second archiver has stored it too
			return nil
		}
		if !s.Continues(p.reached) {
			problems = errors.Join(problems, fmt.Errorf("a segment is missing after %v", p.reached))
		}
		if err == nil {
			_, err = s.Scan(content, p.visit)
		}
		p.reached, last = s.End, max(last, s.Last)
		if errors.Is(err, archive.ErrDamaged) {
			problems, err = errors.Join(problems, err), nil
		}
		return errors.Join(err, p.out.Flush())
	})
	p.print("-", last == 0 || p.admits(last)) // no timestamp follows them
	return errors.Join(problems, err)
}

func (p *logPrinter) visit(e *archive.Entry) error {
	switch {
	case e.Position.Offset < p.reached.Offset:
	case e.Time != 0:
		p.print(report.Time(e.Time), p.admits(e.Time))
	case e.IsEffect && (p.Command == "" || strings.EqualFold(p.Command, string(e.Args[0]))):
		name, keys := p.describe(e.Args)
		matches := func(key []byte) bool { return glob.Match([]byte(p.Key), key) }
		if p.Key == "" || slices.ContainsFunc(keys, matches) {
			p.lines = append(p.lines, fmt.Sprintf("%-20s  %-2d  %s%s", e.Position, e.DB, name, formatKeys(keys)))
		}
	}
	return nil
}

// print ends the wait of the lines, and prints them if they are wanted.
func (p *logPrinter) print(time string, wanted bool) {
	if wanted {
		for _, line := range p.lines {
			fmt.Fprintf(p.out, "%-24s  %s\n", time, line)
		}
	}
	p.lines = p.lines[:0]
}

// describe returns the name of a command with its subcommand, and its keys. An unknown command has none.
func (p *logPrinter) describe(args [][]byte) (name string, keys [][]byte) {
	spec := p.specs[strings.ToLower(string(args[0]))]
	if spec != nil {
		spec = command.Select(spec, args)
	}
	if spec == nil || !spec.ArityOK(len(args)) {
		return string(appendWord(nil, bytes.ToUpper(args[0]))), nil
	}
	positions, _ := spec.AppendKeys(args, nil) // its error means that there are none
	for _, at := range positions {
		keys = append(keys, args[at.Index])
	}
	return strings.ToUpper(strings.ReplaceAll(spec.Name, "|", " ")), keys
}

func formatKeys(keys [][]byte) (text []byte) {
	for _, key := range keys {
		text = appendWord(append(text, ' '), key)
	}
	return text
}

// appendWord quotes a word as the cli does, unless it is plain.
func appendWord(dst, word []byte) []byte {
	isSpecial := func(r rune) bool { return r <= ' ' || r > '~' || r == '"' }
	if len(word) == 0 || bytes.ContainsFunc(word, isSpecial) {
		return resp.AppendQuoted(dst, word)
	}
	return append(dst, word...)
}
