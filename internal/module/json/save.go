package json

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const (
	wholeText     = 128 << 10 // bytes of text up to which a value is saved in one piece
	partText      = 32 << 10  // bytes of text in a part of a larger one
	releaseBlocks = 256       // that are freed while the shard is held once
)

var textID = rdb.NewModuleID(Name, encodingText)

func appendRDB(dst []byte, o value.Object, p *rdb.Packer) []byte {
	w := workspaces.Get().(*workspace)
	defer w.release()
	w.text = Root(o).AppendText(w.text[:0])
	return appendText(dst, w.text, p)
}

func appendText(dst, text []byte, p *rdb.Packer) []byte {
	w := rdb.BeginModule(dst, textID, p)
	w.String(text)
	return w.End()
}

// saving implements value.Saving. Reading a snapshot needs no lock, so the Append methods do
// all the work, and the Take methods only release the snapshot afterwards.
type saving struct {
	snapshot *jsondoc.Snapshot
	phase    phase
	rewriter *rewriter

	printer      jsondoc.Printer
	text         []byte
	size, packed int // bytes of the whole text, and of it when compressed
}

// phase says how far a saving is. The length of a string precedes it in an RDB file, so long
// text is printed twice rather than kept.
type phase uint8

const (
	starting phase = iota
	measuring
	writing
	finished
)

func freeze(o value.Object) value.Saving {
	if Of(o).Size() < value.FreezeFrom {
		return nil
	}
	return &saving{snapshot: Of(o).Freeze()}
}

// State implements value.Saving.
func (s *saving) State() any { return s.snapshot }

// Gone implements value.Saving.
func (s *saving) Gone() bool { return false }

// Skip implements value.Saving.
func (s *saving) Skip(h *offheap.Heap, n int) bool { return s.snapshot.Release(h, n) }

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, _ int) bool {
	return s.phase == finished && s.snapshot.Release(h, releaseBlocks)
}

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(_ []byte, h *offheap.Heap, n int) bool { return s.TakeRDB(h, n) }

// AppendCommands implements value.Saving.
func (s *saving) AppendCommands(dst, key []byte) []byte {
	switch s.phase {
	case starting:
		s.rewriter, s.phase = &rewriter{key: key}, writing
		dst = s.rewriter.start(dst, s.snapshot.Root)
	case writing:
		dst = s.rewriter.next(dst)
	}
	if s.rewriter.done() {
		s.phase = finished
	}
	return dst
}

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, p *rdb.Packer) []byte {
	switch s.phase {
	case starting:
		s.begin(starting)
		if s.print(wholeText) {
			s.phase = finished
			return appendText(dst, s.text, p)
		}
		s.begin(measuring)
	case measuring:
		last := s.print(partText)
		w := rdb.ModuleWriter{Buf: dst, Packer: p}
		w.Piece(s.text)
		s.size, s.packed, dst = s.size+len(s.text), s.packed+len(w.Buf)-len(dst), w.Buf[:len(dst)]
		if last {
			s.begin(writing)
			w = rdb.BeginModule(dst, textID, p)
			w.PiecesHead(s.size, s.packed)
			return w.Buf
		}
	case writing:
		last := s.print(partText)
		w := rdb.ModuleWriter{Buf: dst, Packer: p}
		w.Piece(s.text)
		if last {
			s.phase = finished
			return w.End()
		}
		return w.Buf
	}
	return dst
}

func (s *saving) begin(p phase) {
	s.phase = p
	s.printer.Start(s.snapshot.Root, 0)
}

// print puts about the next n bytes into text.
func (s *saving) print(n int) (last bool) {
	s.text, last = s.printer.Append(s.text[:0], n)
	return last
}
