package json

import (
	"strconv"
	"sync"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// The versions of the encoding. Sigrun writes encodingText, which all current servers read.
const (
	encodingNodes   = 1 // and 0: a part for each value
	encodingIndexed = 2 // text, then perhaps the name and path of an index
	encodingText    = 3
	encodingCBOR    = 4
)

// workspace is the memory that loading or saving one document needs.
type workspace struct {
	parser jsondoc.Parser
	editor jsondoc.Editor
	text   []byte
}

var workspaces = sync.Pool{New: func() any { return &workspace{parser: jsondoc.Parser{Lenient: true}} }}

func (w *workspace) release() {
	w.parser.Reset()
	if cap(w.text) <= wholeText {
		workspaces.Put(w)
	}
}

// load turns every encoding into text, so that one parser validates them all.
func load(r *rdb.ModuleReader, b value.Builder) {
	w := workspaces.Get().(*workspace)
	defer w.release()
	var text []byte
	switch version := r.ID.Version(); {
	case version <= encodingNodes:
		text = appendNode(nil, r, 0)
	case version == encodingCBOR:
		var ok bool
		if text, ok = cborToText(r.String(), value.Spare(b)); !ok {
			r.Corruptf("Invalid or oversized CBOR in a JSON document")
		}
	default:
		text = r.String()
	}
	root, err := w.parser.Parse(text)
	if err != nil {
		r.Corruptf("Invalid JSON document: %v", err)
	}
	if r.ID.Version() == encodingIndexed && r.Uint() > 0 {
		_, _ = r.String(), r.String()
	}
	if r.End() == nil {
		b.Value(value.KindJSON, uint64(w.editor.New(b.Heap(), root).Ref))
	}
}

// The types of nodes in encodingNodes.
const (
	nodeNull = 1 << iota
	nodeString
	nodeNumber
	nodeInteger
	nodeBoolean
	nodeObject
	nodeArray
	nodeMember
)

// appendNode reads a node and appends it as text.
func appendNode(dst []byte, r *rdb.ModuleReader, depth int) []byte {
	if depth > jsondoc.MaxLenientDepth {
		r.Corruptf("JSON document is nested too deeply")
	}
	switch typ := r.Uint(); typ {
	case nodeNull:
		return append(dst, "null"...)
	case nodeString:
		return jsondoc.AppendQuoted(dst, r.String())
	case nodeNumber:
		return appendFloat(dst, r.Double())
	case nodeInteger:
		return strconv.AppendInt(dst, r.Int(), 10)
	case nodeBoolean:
		return strconv.AppendBool(dst, string(r.String()) == "1")
	case nodeArray:
		dst = append(dst, '[')
		for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
			dst = append(appendNode(dst, r, depth+1), ',')
		}
		return closeWith(dst, ']')
	case nodeObject:
		dst = append(dst, '{')
		for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
			if r.Uint() != nodeMember {
				r.Corruptf("JSON object holds something other than members")
			}
			dst = append(jsondoc.AppendQuoted(dst, r.String()), ':')
			dst = append(appendNode(dst, r, depth+1), ',')
		}
		return closeWith(dst, '}')
	default:
		r.Corruptf("Unknown type %d of a JSON node", typ)
		return dst
	}
}

// appendFloat appends text that does not parse as an integer, and not at all unless f is finite.
func appendFloat(dst []byte, f float64) []byte { return strconv.AppendFloat(dst, f, 'e', -1, 64) }

// closeWith ends a container in which a comma follows each element.
func closeWith(dst []byte, bracket byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, bracket)
}
