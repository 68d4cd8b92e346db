package list

import (
	"sigrun/internal/base/num"
	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/ds/ziplist"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

func init() {
	value.Register(&value.Class{
		Name:           "list",
		Len:            length,
		Encoding:       encoding,
		Effort:         effort,
		FreeSome:       freeSome,
		Outside:        outside,
		Copy:           copyList,
		Defrag:         defrag,
		RDBType:        func(value.Object) byte { return rdb.TypeListQuicklist2 },
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         digest,
		Freeze:         freeze,
		Nodes:          nodes,
	}, value.KindListPack, value.KindList)
	value.RegisterLoader(rdb.TypeList, loadElements)
	value.RegisterLoader(rdb.TypeListZiplist, loadZiplist)
	value.RegisterLoader(rdb.TypeListQuicklist, loadZiplists)
	value.RegisterLoader(rdb.TypeListQuicklist2, loadNodes)
}

func length(o value.Object) int {
	l := Of(o)
	return l.Len()
}

func encoding(o value.Object) string {
	if o.Rec.Kind() == value.KindListPack {
		return "listpack"
	}
	return "quicklist"
}

func nodes(o value.Object) nodecodec.Chain {
	l := Of(o)
	if l.packed() {
		return nil
	}
	return l.quick().Chain()
}

func defrag(m *offheap.Mover, o value.Object, cursor any) (next any) {
	l := Of(o)
	if l.packed() {
		return nil
	}
	i, _ := cursor.(int)
	i = quicklist.Defrag(m, l.quick(), i)
	if i == 0 {
		return nil
	}
	return i
}

// The kinds of list node in an RDB file.
const (
	rdbPlain  = 1 // a single large element
	rdbPacked = 2 // a listpack
)

func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	l := Of(o)
	if l.packed() {
		lp := l.pack()
		dst = rdb.AppendLen(rdb.AppendLen(dst, 1), rdbPacked)
		return rdb.AppendString(dst, lp[:listpack.Bytes(lp)], p)
	}
	q := l.quick()
	dst = rdb.AppendLen(dst, uint64(q.Nodes()))
	q.EachNode(func(b []byte, plain bool) { dst = appendNode(dst, b, plain, p) })
	return dst
}

func appendNode(dst, b []byte, plain bool, p *rdb.Compressor) []byte {
	form := uint64(rdbPacked)
	if plain {
		form = rdbPlain
	}
	return rdb.AppendElement(rdb.AppendLen(dst, form), b, p)
}

// perCommand is the maximum number of elements per RPUSH when a list is written as commands.
const perCommand = 64

var rpush = []byte("RPUSH")

// pushes makes commands that push elements.
type pushes struct {
	dst  []byte
	room [perCommand][num.MaxIntLen]byte
	args [][]byte
}

func (p *pushes) begin(dst, key []byte) {
	if p.args == nil {
		p.args = make([][]byte, 0, 2+perCommand)
	}
	p.dst, p.args = dst, append(p.args[:0], rpush, key)
}

// all appends RPUSH commands for all elements of d. It flushes, so the elements need not outlive the call.
func (p *pushes) all(d Reader) {
	for e, ok := d.NextKept(); ok; e, ok = d.NextKept() {
		p.add(e)
	}
	p.flush()
}

func (p *pushes) add(e Element) {
	b := e.Bytes()
	if e.IsInt {
		b = num.AppendInt(p.room[len(p.args)-2][:0], e.Int)
	}
	p.args = append(p.args, b)
	if len(p.args) == cap(p.args) {
		p.flush()
	}
}

func (p *pushes) flush() {
	if len(p.args) > 2 {
		p.dst = resp.AppendCommand(p.dst, p.args...)
		p.args = p.args[:2]
	}
}

func appendCommands(dst, key []byte, o value.Object) []byte {
	var p pushes
	l := Of(o)
	p.begin(dst, key)
	p.all(l.Read(0, false))
	return p.dst
}

func digest(d value.Digester, o value.Object) {
	var room listpack.TextBuffer
	l := Of(o)
	r := l.Read(0, false)
	for e, ok := r.Next(); ok; e, ok = r.Next() {
		d.Part(room.Text(e))
	}
}

// start returns an empty quicklist for a loader.
func start(b value.Builder) quicklist.List {
	lim := b.Limits()
	return quicklist.New(b.Heap(), lim.ListSize, lim.ListCompress)
}

// give passes the loaded list q to b, as a listpack if it is small enough. If err is set or q is empty, it frees q and
// returns an error.
func give(b value.Builder, q quicklist.List, err error) error {
	if err = checkLoaded(q, err); err != nil {
		return err
	}
	l := List{b.Heap(), value.KindList, uint64(q.Ref())}
	l.toListpackIfSmall(b.Limits(), 1)
	b.Value(l.Kind, l.Word)
	return nil
}

// checkLoaded returns nil if the loaded list q is usable. If err is set or q is empty, it frees q and returns an error.
func checkLoaded(q quicklist.List, err error) error {
	if err == nil && q.Len() == 0 {
		err = rdb.ErrEmptyKey
	}
	if err != nil {
		q.Free()
	}
	return err
}

// loadParts reads a list that is a count and so many parts, and passes it to b. load reads one part.
func loadParts(r *rdb.Reader, b value.Builder, load func(r *rdb.Reader, q quicklist.List) error) error {
	q := start(b)
	n, err := r.Len()
	for ; err == nil && n > 0; n-- {
		value.Growing(b, value.KindList, uint64(q.Ref()), q.PlainSize())
		err = load(r, q)
	}
	return give(b, q, err)
}

// loadElements reads a list that is a count and so many elements.
func loadElements(r *rdb.Reader, b value.Builder) error { return loadParts(r, b, loadElement) }

func loadElement(r *rdb.Reader, q quicklist.List) error {
	p, err := r.String()
	if err == nil {
		q.PushBack(p)
	}
	return err
}

// loadNodes reads a list that is a count and so many nodes.
func loadNodes(r *rdb.Reader, b value.Builder) error { return loadParts(r, b, loadNode) }

func loadNode(r *rdb.Reader, q quicklist.List) error {
	form, err := r.Len()
	if err != nil {
		return err
	}
	p, err := r.String()
	switch {
	case err != nil:
		return err
	case len(p) == 0:
		return r.Corruptf("Quicklist integrity check failed.")
	case form == rdbPlain:
		q.AppendPlain(p)
	case form != rdbPacked:
		return r.Corruptf("Quicklist integrity check failed.")
	case !listpack.Valid(p, true):
		return r.Corruptf("Listpack integrity check failed.")
	default:
		p, _ = listpack.Unpad(p)
		q.AppendPack(p)
	}
	return nil
}

// loadZiplists reads a list that is a count and so many ziplists.
func loadZiplists(r *rdb.Reader, b value.Builder) error { return loadParts(r, b, loadZiplistNode) }

func loadZiplistNode(r *rdb.Reader, q quicklist.List) error {
	lp := listpack.New()
	err := readZiplist(r, func(e ziplist.Entry) {
		if e.IsInt {
			lp = listpack.AppendInt(lp, e.Int)
		} else {
			lp = listpack.Append(lp, e.Bytes)
		}
	})
	if err == nil {
		q.AppendPack(lp)
	}
	return err
}

// loadZiplist reads a list that is one ziplist. Valkey pushes its elements to a
// quicklist, and leaves it so, however short it is.
func loadZiplist(r *rdb.Reader, b value.Builder) error {
	q := start(b)
	var room [num.MaxIntLen]byte
	err := checkLoaded(q, readZiplist(r, func(e ziplist.Entry) {
		if e.IsInt {
			e.Bytes = num.AppendInt(room[:0], e.Int)
		}
		q.PushBack(e.Bytes)
	}))
	if err == nil {
		b.Value(value.KindList, uint64(q.Ref()))
	}
	return err
}

func readZiplist(r *rdb.Reader, visit func(e ziplist.Entry)) error {
	p, err := r.String()
	if err == nil && !ziplist.Each(p, visit) {
		err = r.Corruptf("Ziplist integrity check failed.")
	}
	return err
}
