package index

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"sigrun/internal/datatype/geo"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/shape"
)

// draft is a document on its way into the index. All that can fail happens here, before the
// index changes.
type draft struct {
	source   document.Source
	room     Room
	values   []document.Value
	ends     []int // of each field's values
	missing  []*schema.Field
	score    float64
	language analysis.Language
	payload  document.Value
	due      int64

	record  []byte // the value of the Doc
	scratch []byte
	numbers []float64
	row     []expr.Value
	copied  int // bytes in row
}

// admits reports whether the document passes the filter of s. If the filter's inputs need too much
// room or work, it leaves the refusal to gather.
func (d *draft) admits(s *schema.Schema, key []byte) bool {
	d.row, d.copied = d.row[:0], 0
	if s.Filter.Expr == nil {
		return true
	}
	defer func() { clear(d.row) }() // the copies may be large
	for _, f := range s.Filter.Inputs {
		v := document.Value{Kind: document.Text, Bytes: key}
		if f != nil {
			v = Typed(f, d.source.First(f.Path))
		}
		d.copied += len(v.Bytes)
		if scratchFactor*int64(d.copied) > d.room.Peak || d.source.Err() != nil {
			return true
		}
		d.row = append(d.row, [...]expr.Value{
			document.Number: expr.Number(v.Number), document.Text: expr.String(string(v.Bytes)),
		}[v.Kind])
	}
	result, err := s.Filter.Expr.Eval(d.row)
	return err == nil && result.True()
}

// Typed turns the text of a numeric field into a number, if it is one.
func Typed(f *schema.Field, v document.Value) document.Value {
	if f.Type == schema.Numeric && v.Kind == document.Text {
		if n, ok := args.ParseFloat(v.Bytes); ok {
			return document.Value{Kind: document.Number, Number: n}
		}
	}
	return v
}

func (d *draft) valuesOf(f *schema.Field) []document.Value {
	if f.Number == 0 {
		return d.values[:d.ends[0]]
	}
	return d.values[d.ends[f.Number-1]:d.ends[f.Number]]
}

// gather reads the values of all fields. With an error it returns the field at fault, if it is one.
func (d *draft) gather(s *schema.Schema) (*schema.Field, error) {
	d.values, d.ends, d.missing, d.due = d.values[:0], d.ends[:0], d.missing[:0], document.Never
	if err := d.source.Err(); err != nil {
		return nil, err
	}
	for _, f := range s.Fields {
		found, err := d.gatherField(f, s.JSON)
		if err != nil {
			return f, err
		}
		if d.gathered() > d.room.Peak {
			return f, errNoRoom
		}
		if !found && f.Is(schema.IndexMissing) {
			d.missing = append(d.missing, f)
		}
		d.ends, d.due = append(d.ends, len(d.values)), min(d.due, d.source.Expiry(f.Path))
	}
	d.due = min(d.due, d.source.Expiry(s.ScoreField), d.source.Expiry(s.LanguageField), d.source.Expiry(s.PayloadField))
	for _, f := range s.Filter.Inputs {
		if f != nil {
			d.due = min(d.due, d.source.Expiry(f.Path))
		}
	}
	d.score, d.language, d.payload = s.Score, s.Language, d.source.First(s.PayloadField)
	if v := Typed(&schema.Field{Type: schema.Numeric}, d.source.First(s.ScoreField)); v.Kind == document.Number {
		d.score = v.Number
	}
	if v := d.source.First(s.LanguageField); v.Kind == document.Text {
		if l, ok := analysis.ParseLanguage(v.Bytes); ok {
			d.language = l
		}
	}
	return nil, d.source.Err()
}

func (d *draft) addText(b []byte) {
	d.values = append(d.values, document.Value{Kind: document.Text, Bytes: b})
}

func (d *draft) gatherField(f *schema.Field, json bool) (found bool, err error) {
	switch {
	case f.Is(schema.NoIndex) && !f.Is(schema.Sortable):
	case f.Type == schema.Vector:
		var blob []byte
		blob, err = d.source.Vectors(f.Path, f.Vector.Type, f.Vector.Dim)
		if blob != nil {
			d.addText(blob)
		}
		return blob != nil, err
	case json:
		return d.gatherMatches(f)
	default:
		if v := d.source.First(f.Path); v.Kind != document.Missing {
			d.addText(v.Bytes)
			return true, nil
		}
	}
	return false, nil
}

func (d *draft) gatherMatches(f *schema.Field) (found bool, err error) {
	tooComplex := d.source.Matches(f.Path, func(v jsondoc.Value) bool {
		found = true
		if v.Kind() == jsondoc.Array && f.Type != schema.Shape {
			err = d.gatherElements(f, v)
		} else if !d.gatherScalar(f, v) {
			err = document.TypeError(v.Kind())
		}
		return err == nil && d.gathered() <= d.room.Peak
	})
	return found, cmp.Or(err, tooComplex)
}

func (d *draft) gatherElements(f *schema.Field, array jsondoc.Value) error {
	for e := range array.Elements() {
		switch {
		case d.gathered() > d.room.Peak:
			return errNoRoom
		case d.gatherScalar(f, e):
		case f.Type == schema.Numeric:
			return errors.New("NUMERIC fields can only contain numeric or nulls")
		default:
			return errors.New("TEXT/TAG fields can only contain strings or nulls")
		}
	}
	return nil
}

func (d *draft) gatherScalar(f *schema.Field, v jsondoc.Value) (fits bool) {
	switch k := v.Kind(); {
	case k == jsondoc.String && f.Type != schema.Numeric:
		d.addText(v.Bytes())
	case k == jsondoc.Bool && f.Type == schema.Tag:
		d.addText(v.AppendText(nil))
	case (k == jsondoc.Int || k == jsondoc.Float) && f.Type == schema.Numeric:
		d.values = append(d.values, document.Value{Kind: document.Number, Number: v.Float()})
	default:
		return k == jsondoc.Null
	}
	return true
}

// fingerprint hashes all that gather has found. It is the same in every process, and a field
// that the document lacks does not change it.
func (d *draft) fingerprint(s *schema.Schema) uint64 {
	b := append(appendFloat(d.scratch[:0], d.score), byte(d.language), byte(d.payload.Kind))
	b = le.AppendUint64(le.AppendUint64(b, uint64(d.due)), xxhash.Sum64(d.payload.Bytes))
	for _, f := range s.Fields {
		for _, v := range d.valuesOf(f) {
			b = le.AppendUint64(le.AppendUint16(b, uint16(f.Number)), xxhash.Sum64(v.Bytes)^math.Float64bits(v.Number))
		}
	}
	for _, f := range d.missing {
		b = le.AppendUint16(b, ^uint16(f.Number))
	}
	d.scratch = b
	return xxhash.Sum64(b)
}

// encode checks the values and writes their cells, except for those of vectors.
func (d *draft) encode(s *schema.Schema) (*schema.Field, error) {
	d.record = append(d.record[:0], make([]byte, atCells)...)
	for _, f := range s.Fields {
		if values := d.valuesOf(f); len(values) > 0 {
			if err := d.encodeField(f, values, s.JSON); err != nil {
				return f, err
			}
		}
	}
	if d.payload.Kind == document.Text {
		d.record = appendCell(d.record, 0, cellPayload, d.payload.Bytes)
	}
	if d.due != document.Never {
		d.record = appendCell(d.record, 0, cellDue, appendFloat(d.scratch[:0], float64(d.due)))
	}
	return nil, nil
}

// shortTag is the most bytes of a tag in a hash that the index keeps as if it were sortable.
// People group by such tags, and reading each key would take most of the time.
const shortTag = 24

func (d *draft) encodeField(f *schema.Field, values []document.Value, json bool) error {
	if column := values[0].Bytes; f.Is(schema.Sortable) && f.Type != schema.Numeric {
		if !f.Is(schema.Unnormalized) {
			d.scratch = analysis.AppendFold(d.scratch[:0], column)
			column = d.scratch
		}
		d.record = appendCell(d.record, f.Number, cellColumn, column)
	} else if f.Type == schema.Tag && !json && len(column) <= shortTag {
		d.record = appendCell(d.record, f.Number, cellColumn, column)
	}
	switch f.Type {
	case schema.Numeric, schema.Geo:
		return d.encodeNumbers(f, values)
	case schema.Shape:
		s, err := shape.Parse(string(values[0].Bytes), f.Is(schema.Flat))
		if err != nil {
			return fmt.Errorf("Error indexing geoshape: %w", err)
		}
		b := d.scratch[:0]
		box := s.Box()
		for _, x := range [...]float64{box.MinX, box.MaxX, box.MinY, box.MaxY} {
			b = appendFloat(b, x)
		}
		d.record = appendCell(d.record, f.Number, cellNumbers, b[:8])
		d.record = appendCell(d.record, f.Number, cellShape, s.Append(b))
	}
	return nil
}

// encodeNumbers keeps the first number in its place, for sorting, and drops repetitions.
func (d *draft) encodeNumbers(f *schema.Field, values []document.Value) (err error) {
	d.numbers = d.numbers[:0]
	for _, v := range values {
		v = Typed(f, v)
		if f.Type == schema.Geo {
			v.Number, err = geohash(v.Bytes)
		} else if v.Kind != document.Number {
			err = fmt.Errorf("Invalid numeric value: '%.256s'", v.Bytes)
		}
		if err != nil {
			return err
		}
		d.numbers = append(d.numbers, v.Number)
	}
	first, rest := d.numbers[0], d.numbers[1:]
	d.scratch = appendFloat(d.scratch[:0], first)
	slices.Sort(rest)
	for _, n := range slices.Compact(rest) {
		if n != first {
			d.scratch = appendFloat(d.scratch, n)
		}
	}
	d.record = appendCell(d.record, f.Number, cellNumbers, d.scratch)
	return nil
}

func geohash(b []byte) (float64, error) {
	i := bytes.IndexAny(b, ", ")
	lon, okLon := args.ParseFloat(b[:max(i, 0)])
	lat, okLat := args.ParseFloat(bytes.TrimLeft(b[i+1:], " "))
	switch p := (geo.Point{Lon: lon, Lat: lat}); {
	case !okLon || !okLat:
		return 0, errors.New("Invalid geo string")
	case !p.Valid():
		return 0, fmt.Errorf("Invalid geo coordinates: %f, %f", lon, lat)
	default:
		return p.Score(), nil
	}
}

var errNoRoom = errors.New("the document needs too much memory")

// Scratch space counts with the garbage that it leaves behind while it grows.
const (
	scratchFactor = 4
	valueScratch  = scratchFactor * 40 // bytes
)

// gathered is the scratch space that the values of the draft take so far.
func (d *draft) gathered() int64 {
	return int64(valueScratch*len(d.values) + scratchFactor*(d.source.Buffered()+d.copied))
}
