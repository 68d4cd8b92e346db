package aggregatecmd

import (
	"slices"
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// The elements of a cluster shard's table. A row is the encoded values of its properties and its
// columns, and then a map with what LOAD * reads.
const (
	atProperties = iota // the property names
	atColumns           // the columnName of each column
	atRows              // all rows, encoded in one string
	atExtra             // a list of command-specific numbers
	tableElements
)

const errBadTable = command.ReplyError("ERR A node has sent rows that do not fit the query")

func columnName(path string, original bool) string { return strconv.FormatBool(original) + path }

// tableWriter writes the rows of a cluster shard. It learns which fields a plan reads by being its source.
type tableWriter struct {
	aggregate.Source
	columns []string
	readers []func(uint64) expr.Value
	all     bool
	view    *search.View
	w       *resp.Writer
	mark    int
}

// newTableWriter begins a table with the given properties.
func newTableWriter(
	out rowWriter, plan *aggregate.Plan, source aggregate.Source, properties []string,
) (*tableWriter, error) {
	s := &tableWriter{Source: source, view: out.view, w: out.w}
	p, err := plan.Start(s)
	if err != nil {
		return nil, err
	}
	s.all = p.ReadsAll()
	s.begin(properties)
	return s, nil
}

func (s *tableWriter) begin(properties []string) {
	w := s.w
	w.Array(tableElements)
	for _, names := range [][]string{properties, s.columns} {
		w.Array(len(names))
		for _, name := range names {
			w.BulkString(name)
		}
	}
	s.mark = w.Mark()
}

// Reader implements aggregate.Source.
func (s *tableWriter) Reader(path string, original bool) func(uint64) expr.Value {
	read := s.Source.Reader(path, original)
	if name := columnName(path, original); !slices.Contains(s.columns, name) {
		s.columns = append(s.columns, name)
		s.readers = append(s.readers, read)
	}
	return read
}

// send writes a row, and reports whether more may follow.
func (s *tableWriter) send(doc uint64, properties ...expr.Value) bool {
	for _, v := range properties {
		s.w.Buf = v.Encode(s.w.Buf)
	}
	for i := 0; i < len(s.readers) && s.fits(); i++ {
		s.w.Buf = s.readers[i](doc).Encode(s.w.Buf)
	}
	var all expr.Value
	if s.all {
		var pairs []expr.Value
		s.Each(doc, func(f aggregate.Field) { pairs = append(pairs, expr.String(f.Name), f.Value) })
		all = expr.Map(pairs)
	}
	s.w.Buf = all.Encode(s.w.Buf)
	return s.fits()
}

// maxTable bounds the rows of one cluster shard, in bytes.
const maxTable = aggregate.MaxBytes / 4

func (s *tableWriter) fits() bool { return len(s.w.Buf)-s.mark <= maxTable && s.view.ChargeReply(0) }

func (s *tableWriter) finish(extra ...int) error {
	if !s.fits() {
		return aggregate.ErrTooLarge
	}
	search.InsertHeader(s.w, s.mark, s.view.Budget(), func() { s.w.PatchBulk(s.mark) })
	s.w.Array(len(extra))
	for _, n := range extra {
		s.w.Int(int64(n))
	}
	return nil
}

// tableSource is the rows of all cluster shards as an aggregate.Source. They stay encoded until they are read.
type tableSource struct {
	*keyList // for the schema, the clock and the size; it has no keys
	columns  []string
	rows     []string
	shown    func(doc uint64) []expr.Value // returns the properties of a row

	sent    int // how many properties a row has
	decoded string
	cells   []expr.Value // the values of the row decoded last
}

// rowBytes is about what a received row takes besides its text, in lists and rankings.
const rowBytes = 48

// receive reads the tables of all cluster shards.
func receive(v *search.View, tables []client.Reply) (*tableSource, error) {
	properties, columns := tables[0].At(atProperties).Texts(), tables[0].At(atColumns).Texts()
	s := &tableSource{
		keyList: newKeyList(v, properties),
		columns: columns,
		sent:    len(properties),
		cells:   make([]expr.Value, len(properties)+len(columns)+1),
	}
	s.shown = func(doc uint64) []expr.Value { return s.row(s.rows[doc])[:len(s.properties)] }

	for _, t := range tables {
		if !slices.Equal(t.At(atProperties).Texts(), properties) || !slices.Equal(t.At(atColumns).Texts(), columns) {
			return nil, errBadTable
		}
		if err := s.addRows(t.At(atRows).Text); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *tableSource) addRows(encoded string) error {
	const stringBytes = 16
	for ; encoded != ""; encoded = encoded[len(s.decoded):] {
		if !s.decode(encoded) {
			return errBadTable
		}
		s.rows = budget.Append(s.Budget(), s.rows, s.decoded)
		s.bytes += stringBytes + len(s.decoded)
		if s.bytes > aggregate.MaxBytes {
			return aggregate.ErrTooLarge
		}
		if !s.Budget().Work(len(s.cells)) || !s.Budget().Take(rowBytes) {
			return s.Budget().Err()
		}
	}
	return nil
}

// decode reads the row with which text begins.
func (s *tableSource) decode(text string) (ok bool) {
	rest := text
	for i := range s.cells {
		s.cells[i], rest, ok = expr.Decode(rest)
	}
	s.decoded = text[:len(text)-len(rest)]
	return ok
}

// row returns the values of a row, valid until the next call.
func (s *tableSource) row(text string) []expr.Value {
	if text != s.decoded {
		s.decode(text)
	}
	return s.cells
}

// Next implements aggregate.Source.
func (s *tableSource) Next(values []expr.Value) (doc uint64, ok bool) {
	if int(s.next) == len(s.rows) || s.Expired() {
		return 0, false
	}
	doc = s.next
	s.next++
	copy(values, s.shown(doc))
	return doc, true
}

// Locate implements aggregate.Source.
func (s *tableSource) Locate(doc uint64, _ string) (uint64, bool) { return doc, true }

// Reader implements aggregate.Source.
func (s *tableSource) Reader(path string, original bool) func(uint64) expr.Value {
	i := slices.Index(s.columns, columnName(path, original))
	return func(doc uint64) (v expr.Value) {
		if i >= 0 {
			v = s.row(s.rows[doc])[s.sent+i]
		}
		return v
	}
}

// Each implements aggregate.Source.
func (s *tableSource) Each(doc uint64, visit func(aggregate.Field)) {
	for pairs := s.row(s.rows[doc])[len(s.cells)-1].Items(); len(pairs) > 1; pairs = pairs[2:] {
		visit(aggregate.Field{Name: pairs[0].Text(), Value: pairs[1]})
	}
}
