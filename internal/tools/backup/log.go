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
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

// Filter selects effects. A field that is zero allows all.
type Filter struct {
	Since, Until time.Time // Since is inclusive, Until exclusive
	Command      string    // in any case, with or without a subcommand
	Key          string    // a glob pattern for any of the keys
}

// admits reports whether a time in milliseconds since the epoch is in the filter's range.
func (f Filter) admits(time int64) bool { return !f.isEarly(time) && !f.isLate(time) }

func (f Filter) isEarly(time int64) bool { return !f.Since.IsZero() && time < f.Since.UnixMilli() }

func (f Filter) isLate(time int64) bool { return !f.Until.IsZero() && time >= f.Until.UnixMilli() }

const logHeader = "TIME                      POSITION              DB  COMMAND AND KEYS"

// logLine is an effect in the output.
type logLine struct {
	Time     string   `json:"time"` // "-" after the last timestamp
	Position string   `json:"position"`
	DB       int      `json:"db"`
	Command  string   `json:"command"`
	Keys     []string `json:"keys"` // in quotes and with escapes unless they are plain, because JSON has no bytes
}

// logPrinter prints effects. Each gets the time of the next timestamp, so a restore until that time leaves it out.
type logPrinter struct {
	Filter
	out    report.Printer // writes to buffer
	buffer *bufio.Writer
	specs  map[string]*command.Spec
	names  []string // names under which Command is archived; nil for all

	reached replstream.Position // how far the stream has been read
	lines   []logLine           // waiting for the next timestamp
	printed int
	// A key filter hides FLUSHALL, FLUSHDB and SWAPDB. pendingFlushes counts the hidden commands that await a
	// timestamp, and flushes those found to be in the time range.
	pendingFlushes, flushes int
}

// Log prints a line for each effect in the archive that the filter selects, and then says what it has
// searched. It goes on after a gap or a damaged segment, and then fails in the end.
func (s Selection) Log(ctx context.Context, filter Filter) (err error) {
	p := &logPrinter{Filter: filter, out: s.Out, buffer: bufio.NewWriter(s.Out.Out), specs: builtin.CommandsByName()}
	p.out.Out = p.buffer
	if words := strings.Fields(strings.ToUpper(filter.Command)); len(words) > 0 {
		if p.names, err = effectsOf(strings.Join(words, " "), p.specs); err != nil {
			return err
		}
	}
	backups, err := s.find(ctx)
	if err != nil {
		return err
	}
	h, err := s.history(ctx, backups, true)
	if err != nil {
		return err
	}

	if !s.Out.JSON {
		p.out.Say(logHeader)
	}
	reach, problems := h.coverage(filter)
	for _, stream := range h.streams {
		err := p.printStream(ctx, stream)
		if archive.IsKeyError(err) {
			return err
		}
		problems = errors.Join(problems, err)
	}
	problems = errors.Join(problems, p.buffer.Flush())
	p.explainFilter(s.Out)
	s.Out.Note("Matching writes: %d. %s.", p.printed, reach)
	return problems
}

// explainFilter says why the lines may not be those that the user expects.
func (p *logPrinter) explainFilter(to report.Printer) {
	if len(p.names) > 1 {
		to.Note("Note: the archive may have %s as %s, so the search included those.",
			p.names[0], strings.Join(p.names[1:], " or "))
	}
	if len(p.names) > 1 || len(p.names) == 1 && p.printed == 0 {
		to.Note("Note: a command that has changed nothing is not archived, and one that has only deleted " +
			"its key may appear as DEL or UNLINK.")
	}
	if p.flushes > 0 {
		to.Note("Note: --key has hidden %d of FLUSHALL, FLUSHDB and SWAPDB, which name no keys.", p.flushes)
	}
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
	p.reached = replstream.Position{ID: segments[0].Start.ID, Offset: segments[0].Start.Offset}
	var last int64 // latest timestamp seen, in Unix ms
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
		return errors.Join(err, p.buffer.Flush())
	})
	p.print("-", last == 0 || p.admits(last)) // the lines after the last timestamp
	return errors.Join(problems, err)
}

func (p *logPrinter) visit(e *replstream.Entry) error {
	switch {
	case e.Position.Offset < p.reached.Offset:
	case e.Time != 0:
		p.print(report.Time(e.Time), p.admits(e.Time))
	case e.IsEffect:
		p.visitEffect(e)
	}
	return nil
}

var databaseCommands = []string{"FLUSHALL", "FLUSHDB", "SWAPDB"}

func (p *logPrinter) visitEffect(e *replstream.Entry) {
	name, keys := p.describe(e.Args)
	withoutSubcommand, _, _ := strings.Cut(name, " ")
	if p.names != nil && !slices.Contains(p.names, name) && !slices.Contains(p.names, withoutSubcommand) {
		return
	}
	matches := func(key []byte) bool { return glob.Match([]byte(p.Key), key) }
	if p.Key == "" || slices.ContainsFunc(keys, matches) {
		line := logLine{Position: e.Position.String(), DB: e.DB, Command: name, Keys: quoteKeys(keys)}
		p.lines = append(p.lines, line)
	} else if slices.Contains(databaseCommands, name) {
		p.pendingFlushes++
	}
}

// print prints the pending lines with the given time if wanted is true, and otherwise discards them.
func (p *logPrinter) print(time string, wanted bool) {
	if wanted {
		for _, line := range p.lines {
			line.Time = time
			command := strings.Join(append([]string{line.Command}, line.Keys...), " ")
			p.out.Result("write", line, "%-24s  %-20s  %-2d  %s", time, line.Position, line.DB, command)
		}
		p.printed += len(p.lines)
		p.flushes += p.pendingFlushes
	}
	p.lines, p.pendingFlushes = p.lines[:0], 0
}

// describe returns the name of a command with its subcommand, and its keys. An unknown command has none.
func (p *logPrinter) describe(args [][]byte) (name string, keys [][]byte) {
	spec := p.specs[strings.ToLower(string(args[0]))]
	if spec != nil {
		spec = command.Select(spec, args)
	}
	if spec == nil || !spec.ArityOK(len(args)) {
		return plainOrQuoted(bytes.ToUpper(args[0])), nil
	}
	positions, _ := spec.AppendKeys(args, nil) // an error means that there are no keys
	for _, at := range positions {
		keys = append(keys, args[at.Index])
	}
	return displayName(spec), keys
}

func quoteKeys(keys [][]byte) []string {
	words := make([]string, len(keys))
	for i, key := range keys {
		words[i] = plainOrQuoted(key)
	}
	return words
}

// plainOrQuoted quotes a word as the cli does, unless it is plain.
func plainOrQuoted(word []byte) string {
	isSpecial := func(r rune) bool { return r <= ' ' || r > '~' || r == '"' }
	if len(word) == 0 || bytes.ContainsFunc(word, isSpecial) {
		word = resp.AppendQuoted(nil, word)
	}
	return string(word)
}
