package batch

import (
	"bytes"
	"slices"
	"sync"
)

// Decoding takes a fifth of a replica's time, so one Decoder can keep only four apply workers busy. But a stream cannot
// be cut at will: only its lengths say where a command begins, and a value may look like a command.
//
// So a Splitter guesses. It cuts the input into pieces, and decodes each on a goroutine of its own, from the first
// place that looks like the start of a command. A guess was right if the piece before ends exactly there, and began at
// a right place itself. The batch ends before the first wrong guess. A piece learns afterwards which database it has
// inherited.

const (
	// A piece has between pieceMin and pieceMax commands, if they are as long as those before it.
	pieceMin = 512
	pieceMax = 4 * pieceMin
	// inherited is the database of the commands before a piece's first SELECT.
	inherited = -1
)

// Splitter lengthens the batches of a Decoder, using several goroutines. They also describe each command by a T, so
// that the caller does not have to look at all commands again.
type Splitter[T any] struct {
	Goroutines int
	Describe   func(*Command) T

	pieces       []*piece
	commands     []Command
	descriptions []T
	holdsInput   bool // the pieces have views of an earlier input
}

// piece is the units that one goroutine has decoded.
type piece struct {
	Decoder
	start, end int // offsets in the input
	ackWanted  bool
}

// Extend takes a batch that d.Next has just returned for input, and that has reached its limit. If much more input
// follows, Extend returns a longer batch and a description of each command, and moves d on. Otherwise it returns b and
// nil. The results are valid until the next call of either.
func (s *Splitter[T]) Extend(d *Decoder, b Batch, input []byte) (Batch, []T) {
	from := b.Commands[len(b.Commands)-1].End
	perCommand := from / len(b.Commands)
	n := min(s.Goroutines, (len(input)-from)/(pieceMin*perCommand))
	if n < 2 || b.AllPartitions {
		return b, nil
	}
	input = input[:min(len(input), from+n*pieceMax*perCommand)]
	for len(s.pieces) < n {
		s.pieces = append(s.pieces, &piece{Decoder: Decoder{Table: d.Table, Databases: d.Databases}})
	}
	s.holdsInput = true
	cut := func(i int) int { return from + (len(input)-from)*i/n }
	var running sync.WaitGroup
	for i, p := range s.pieces[:n] {
		running.Go(func() { p.decodeFrom(input, cut(i), cut(i+1)) })
	}
	running.Wait()

	right, total := 0, len(b.Commands)
	for end := from; right < n && s.pieces[right].start == end; right++ {
		end, total = s.pieces[right].end, total+len(s.pieces[right].commands)
	}
	s.commands = slices.Grow(s.commands[:0], total)[:total]
	s.descriptions = slices.Grow(s.descriptions[:0], total)[:total]
	at := 0
	add := func(commands []Command) {
		first, db := at, d.DB
		running.Go(func() { s.place(commands, first, db) })
		at += len(commands)
		if len(commands) > 0 && commands[len(commands)-1].DB != inherited {
			d.DB = commands[len(commands)-1].DB
		}
	}
	add(b.Commands)
	for _, p := range s.pieces[:right] {
		add(p.commands)
		b.AckWanted = b.AckWanted || p.ackWanted
	}
	running.Wait()
	b.Commands = s.commands
	return b, s.descriptions
}

// place copies commands into the batch, from index at on. db is the database that they inherit.
func (s *Splitter[T]) place(commands []Command, at, db int) {
	placed := s.commands[at:][:len(commands)]
	copy(placed, commands)
	for i := range placed {
		if placed[i].DB == inherited {
			placed[i].DB = db
		}
		s.descriptions[at+i] = s.Describe(&placed[i])
	}
}

// Forget drops the views of earlier inputs, which may keep them alive.
func (s *Splitter[T]) Forget() {
	if !s.holdsInput {
		return
	}
	for _, p := range s.pieces {
		p.reset()
	}
	clear(s.commands[:cap(s.commands)])
	s.holdsInput = false
}

// decodeFrom decodes the units that seem to begin in input[from:to]. It stops early at a unit that is incomplete or
// wrong, or needs all partitions. The Decoder of the stream gets to that unit next.
func (p *piece) decodeFrom(input []byte, from, to int) {
	const lineEnd = len("\r\n")
	guess := bytes.Index(input[from-lineEnd:to], []byte("\r\n*"))
	if guess < 0 {
		p.beginAt(-1)
		return
	}
	p.beginAt(from + guess)
	for p.end < to {
		n := len(p.commands)
		allPartitions, ack, err := p.unit(input, p.end)
		switch {
		case err == errNesting && len(p.commands) == n+1 && p.commands[n].Kind == Exec:
			p.beginAt(p.commands[n].End) // the guess was within a transaction, which belongs to the piece before
		case err != nil || allPartitions:
			p.commands = p.commands[:n]
			return
		default:
			last := &p.commands[len(p.commands)-1]
			p.end, p.DB, p.ackWanted = last.End, last.DB, p.ackWanted || ack
		}
	}
}

func (p *piece) beginAt(offset int) {
	p.reset()
	p.parser.Reset()
	p.start, p.end, p.DB, p.ackWanted = offset, offset, inherited, false
}
