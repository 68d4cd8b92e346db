package json

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

const (
	maxWholeText  = 128 << 10 // bytes of text up to which a value is saved in one piece
	partText      = 32 << 10  // bytes of text in each part of a larger value
	releaseBlocks = 256       // blocks of a snapshot that are freed each time the partition is locked
)

var textID = rdb.NewModuleID(Name, encodingText)

// appendRDB saves a document at once.
func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	if o.Class().Outside(o) > maxWholeText {
		// A text that grew on the Go heap would leave several times its size as garbage.
		bigbuf.WithArena(func(text []byte) []byte {
			text = Root(o).AppendStored(text)
			dst = appendText(dst, text, p)
			return text
		})
		return dst
	}
	w := workspaces.Get().(*workspace)
	defer w.release()
	w.text = Root(o).AppendStored(w.text[:0])
	return appendText(dst, w.text, p)
}

// appendText appends the module value that holds text.
func appendText(dst, text []byte, p *rdb.Compressor) []byte {
	w := rdb.BeginModule(dst, textID, p)
	w.String(text)
	return w.End()
}

// saving saves a large document in parts while commands change it. It implements value.Saving.
//
// Reading a snapshot needs no lock. So the Append methods, which run without the lock, do all the work. The Take
// methods only release the snapshot at the end.
type saving struct {
	snapshot *jsondoc.Snapshot
	phase    phase

	rewriter *rewriter // for saving as commands

	// These are for saving in the RDB format.
	printer    jsondoc.Printer
	text       []byte // the current part
	size       int    // bytes of the whole text
	packedSize int    // bytes of the whole text after compression
}

// phase says how far a saving has got. In an RDB file, the length of a string comes before the string. So a long text
// is printed twice, first to measure it and then to write it. That takes less memory than keeping it.
type phase uint8

const (
	starting phase = iota
	measuring
	writing
	finished
)

// freeze returns nil for a document that is small enough to be saved at once.
func freeze(o value.Object) value.Saving {
	doc := Of(o)
	if doc.Size() < value.FreezeFrom {
		return nil
	}
	return &saving{snapshot: doc.Freeze()}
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
		s.phase = writing
		s.rewriter = &rewriter{key: key}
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
func (s *saving) AppendRDB(dst []byte, p *rdb.Compressor) []byte {
	switch s.phase {
	case starting:
		return s.tryWhole(dst, p)
	case measuring:
		return s.measurePart(dst, p)
	case writing:
		return s.writePart(dst, p)
	}
	return dst
}

// tryWhole saves the document at once if its text turns out to be short.
func (s *saving) tryWhole(dst []byte, p *rdb.Compressor) []byte {
	s.rewind()
	if s.print(maxWholeText) {
		s.phase = finished
		return appendText(dst, s.text, p)
	}
	s.phase = measuring
	s.rewind()
	return dst
}

// measurePart adds the next part to the sizes. It appends nothing until the last one, and then the head of the value.
func (s *saving) measurePart(dst []byte, p *rdb.Compressor) []byte {
	last := s.print(partText)
	w := rdb.ModuleWriter{Buf: dst, Compressor: p}
	w.Piece(s.text)
	s.size += len(s.text)
	s.packedSize += len(w.Buf) - len(dst)
	dst = w.Buf[:len(dst)] // discard the output, but keep the capacity
	if !last {
		return dst
	}

	s.phase = writing
	s.rewind()
	w = rdb.BeginModule(dst, textID, p)
	w.PiecesHead(s.size, s.packedSize)
	return w.Buf
}

func (s *saving) writePart(dst []byte, p *rdb.Compressor) []byte {
	last := s.print(partText)
	w := rdb.ModuleWriter{Buf: dst, Compressor: p}
	w.Piece(s.text)
	if !last {
		return w.Buf
	}
	s.phase = finished
	return w.End()
}

func (s *saving) rewind() { s.printer.StartStored(s.snapshot.Root) }

// print puts about the next n bytes of the document into s.text.
func (s *saving) print(n int) (last bool) {
	s.text, last = s.printer.Append(s.text[:0], n)
	return last
}
