package json

import (
	"strconv"
	"sync"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
)

// The versions of the encoding in RDB files. Sigrun writes encodingText, which all current servers read.
const (
	encodingNodes   = 1 // RedisJSON 1, also as version 0: a tree of nodes (see appendNode)
	encodingIndexed = 2 // one string of text, then a flag, and if that is set the name and path of a search index
	encodingText    = 3 // one string of text
	encodingCBOR    = 4 // one string of CBOR (see cbor.go)
)

// workspace is the memory that loading or saving one document needs.
type workspace struct {
	parser jsondoc.Parser
	editor jsondoc.Editor
	text   []byte
}

var workspaces = sync.Pool{
	New: func() any { return &workspace{parser: jsondoc.Parser{Lenient: true}} },
}

// release puts w back into the pool, unless it has grown too large.
func (w *workspace) release() {
	w.parser.Reset()
	if cap(w.text) <= maxWholeText {
		workspaces.Put(w)
	}
}

// maxParsedGrowth is how many times larger than its text a parsed document can be: "0.1," becomes nine bytes.
const maxParsedGrowth = 3

// load reads a document in any encoding. Errors are left in r.
func load(r *rdb.ModuleReader, b value.Builder) {
	w := workspaces.Get().(*workspace)
	defer w.release()

	// A document exists as text, then parsed, then stored. At most two of those forms are in memory at a time.
	text := readText(r, b)
	if !r.Reserve(len(text)) {
		return
	}
	parse := w.parser.Parse
	if len(text) > maxWholeText {
		// On the Go heap, the parsed form would be copied whenever it grows. This buffer takes only the pages in use.
		buf := bigbuf.Array[byte](nil, maxParsedGrowth*len(text))
		defer bigbuf.FreeArray(buf)
		// A refusal has to be that of the total, so that its error names a limit that is enough.
		reserve := func(n, total int) bool { return r.Fits(n) || r.Reserve(max(n, total)) }
		parse = func(text []byte) (jsondoc.Value, error) { return w.parser.ParseInto(buf, text, reserve) }
	}
	root, err := parse(text)
	if err != nil {
		r.Corruptf("Invalid JSON document: %v", err)
	}
	r.FreeString()
	if r.ID.Version() == encodingIndexed && r.Uint() > 0 {
		_ = r.String() // the name of the index
		_ = r.String() // the path of the index
	}
	if r.End() != nil || !r.Reserve(root.Size()) {
		return
	}

	doc := w.editor.New(b.Heap(), root)
	b.Value(value.KindJSON, uint64(doc.Ref))
}

// readText turns every encoding into text, so that one parser validates them all.
func readText(r *rdb.ModuleReader, b value.Builder) []byte {
	switch version := r.ID.Version(); {
	case version <= encodingNodes:
		return appendNode(nil, r, 0)
	case version == encodingCBOR:
		text, ok := cborToText(r.String(), value.Spare(b))
		if !ok {
			r.Corruptf("Invalid or oversized CBOR in a JSON document")
		}
		return text
	}
	return r.String()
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

// appendNode reads a node and appends it as text. A node is its type and then its value. A container has the number of
// its children, and then their nodes. A member has its name, and then the node of its value.
func appendNode(dst []byte, r *rdb.ModuleReader, depth int) []byte {
	if depth > jsondoc.MaxLenientDepth {
		r.Corruptf("JSON document is nested too deeply")
	}
	typ := r.Uint()
	switch typ {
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
			dst = appendNode(dst, r, depth+1)
			dst = append(dst, ',')
		}
		return closeWith(dst, ']')
	case nodeObject:
		dst = append(dst, '{')
		for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
			if r.Uint() != nodeMember {
				r.Corruptf("JSON object holds something other than members")
			}
			dst = jsondoc.AppendQuoted(dst, r.String())
			dst = append(dst, ':')
			dst = appendNode(dst, r, depth+1)
			dst = append(dst, ',')
		}
		return closeWith(dst, '}')
	default:
		r.Corruptf("Unknown type %d of a JSON node", typ)
		return dst
	}
}

// appendFloat always writes an exponent, so that f does not come back as an integer. The parser refuses the text of an
// infinity or a NaN.
func appendFloat(dst []byte, f float64) []byte { return strconv.AppendFloat(dst, f, 'e', -1, 64) }

// closeWith ends a container in which a comma follows each element.
func closeWith(dst []byte, bracket byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, bracket)
}
