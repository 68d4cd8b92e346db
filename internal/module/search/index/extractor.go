package index

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"sigrun/internal/base/clock"
	"sigrun/internal/datatype/geo"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/shape"
)

// extractor reads the values of a document and encodes its record. All that can fail happens here, before the index
// changes.
//
// It has four steps. admits applies the index's FILTER. extract reads the values of all fields into one list.
// fingerprint hashes them. encode checks them, and turns them into the cells of the record. The buffers are reused from
// one document to the next.
type extractor struct {
	source document.Source
	limit  MemoryLimit

	values      []document.Value
	ends        []int           // end offset in values for each field
	missing     []*schema.Field // the INDEXMISSING fields that the document lacks
	score       float64
	language    analysis.Language
	payload     document.Value
	fieldExpiry clock.UnixMilli // earliest expiry of a hash field that the index uses

	record  []byte // the value of the Doc
	scratch []byte
	numbers []float64
	row     []expr.Value // the inputs of the filter
	copied  int          // bytes in row
}

// admits reports whether the document passes the filter of s. If the filter's inputs need too much memory or work, it
// returns true, and extract then reports the error.
func (e *extractor) admits(s *schema.Schema, key []byte) bool {
	e.row, e.copied = e.row[:0], 0
	if s.Filter.Expr == nil {
		return true
	}
	defer func() { clear(e.row) }() // the copies may be large
	for _, f := range s.Filter.Inputs {
		v := document.TextValue(key)
		if f != nil {
			v = Typed(f, e.source.First(f.Path))
		}
		e.copied += len(v.Bytes)
		if scratchFactor*int64(e.copied) > e.limit.Peak || e.source.Err() != nil {
			return true
		}
		e.row = append(e.row, filterValue(v))
	}
	return s.Filter.Expr.Admits(e.row)
}

// Typed turns the text of a numeric field into a number, if it is one.
func Typed(f *schema.Field, v document.Value) document.Value {
	if f.Type == schema.Numeric {
		return asNumber(v)
	}
	return v
}

func asNumber(v document.Value) document.Value {
	if v.Kind == document.Text {
		if n, ok := args.ParseFloat(v.Bytes); ok {
			return document.NumberValue(n)
		}
	}
	return v
}

// filterValue converts an input of the filter.
func filterValue(v document.Value) expr.Value {
	switch v.Kind {
	case document.Number:
		return expr.Number(v.Number)
	case document.Text:
		return expr.String(string(v.Bytes))
	}
	return expr.Value{}
}

// valuesOf returns the part of e.values that extract has found for f.
func (e *extractor) valuesOf(f *schema.Field) []document.Value {
	if f.Number == 0 {
		return e.values[:e.ends[0]]
	}
	return e.values[e.ends[f.Number-1]:e.ends[f.Number]]
}

// extract reads the values of all fields. With an error it returns the field at fault, if any.
func (e *extractor) extract(s *schema.Schema) (*schema.Field, error) {
	e.values, e.ends, e.missing = e.values[:0], e.ends[:0], e.missing[:0]
	e.fieldExpiry = document.Never
	if err := e.source.Err(); err != nil {
		return nil, err
	}

	for _, f := range s.Fields {
		found, err := e.extractField(f, s.JSON)
		if err != nil {
			return f, err
		}
		if e.scratchBytes() > e.limit.Peak {
			return f, errOverLimit
		}
		if !found && f.Is(schema.IndexMissing) {
			e.missing = append(e.missing, f)
		}
		e.ends = append(e.ends, len(e.values))
		e.dependOn(f.Path)
	}
	for _, f := range s.Filter.Inputs {
		if f != nil {
			e.dependOn(f.Path)
		}
	}
	e.extractProperties(s)
	return nil, e.source.Err()
}

// dependOn notes that the document has to be indexed again when the hash field at p, which may be nil, expires.
func (e *extractor) dependOn(p *document.Path) {
	e.fieldExpiry = min(e.fieldExpiry, e.source.Expiry(p))
}

// extractProperties reads the document's own payload, score and language.
func (e *extractor) extractProperties(s *schema.Schema) {
	e.dependOn(s.ScoreField)
	e.dependOn(s.LanguageField)
	e.dependOn(s.PayloadField)

	e.payload = e.source.First(s.PayloadField)
	e.score = s.Score
	if v := asNumber(e.source.First(s.ScoreField)); v.Kind == document.Number {
		e.score = v.Number
	}
	e.language = s.Language
	if v := e.source.First(s.LanguageField); v.Kind == document.Text {
		if language, ok := analysis.ParseLanguage(v.Bytes); ok {
			e.language = language
		}
	}
}

func (e *extractor) addText(b []byte) {
	e.values = append(e.values, document.TextValue(b))
}

// extractField appends the values of one field. A hash value is always text here, even in a numeric field, and encode
// parses it. A field that is neither indexed nor sortable is not read at all.
func (e *extractor) extractField(f *schema.Field, json bool) (found bool, err error) {
	switch {
	case f.Is(schema.NoIndex) && !f.Is(schema.Sortable):
	case f.Type == schema.Vector:
		var blob []byte
		blob, err = e.source.Vectors(f.Path, f.Vector.Type, f.Vector.Dim)
		if blob != nil {
			e.addText(blob)
		}
		return blob != nil, err
	case json:
		return e.extractMatches(f)
	default:
		if v := e.source.First(f.Path); v.Kind != document.Missing {
			e.addText(v.Bytes)
			return true, nil
		}
	}
	return false, nil
}

// extractMatches appends the values at a JSON path. An array stands for its elements, except in a shape field.
func (e *extractor) extractMatches(f *schema.Field) (found bool, err error) {
	tooComplex := e.source.Matches(f.Path, func(v jsondoc.Value) bool {
		found = true
		if v.Kind() == jsondoc.Array && f.Type != schema.Shape {
			err = e.extractElements(f, v)
		} else if !e.extractScalar(f, v) {
			err = document.TypeError(v.Kind())
		}
		return err == nil && e.scratchBytes() <= e.limit.Peak
	})
	return found, cmp.Or(err, tooComplex)
}

func (e *extractor) extractElements(f *schema.Field, array jsondoc.Value) error {
	for element := range array.Elements() {
		switch {
		case e.scratchBytes() > e.limit.Peak:
			return errOverLimit
		case e.extractScalar(f, element):
		case f.Type == schema.Numeric:
			return errors.New("NUMERIC fields can only contain numeric or nulls")
		default:
			return errors.New("TEXT/TAG fields can only contain strings or nulls")
		}
	}
	return nil
}

// extractScalar appends v if its type fits the field. A null fits any field, and adds nothing.
func (e *extractor) extractScalar(f *schema.Field, v jsondoc.Value) (fits bool) {
	switch k := v.Kind(); {
	case k == jsondoc.String && f.Type != schema.Numeric:
		e.addText(v.Bytes())
	case k == jsondoc.Bool && f.Type == schema.Tag:
		e.addText(v.AppendText(nil))
	case (k == jsondoc.Int || k == jsondoc.Float) && f.Type == schema.Numeric:
		e.values = append(e.values, document.NumberValue(v.Float()))
	default:
		return k == jsondoc.Null
	}
	return true
}

// fingerprint hashes all that extract has found. It is the same in every process, and a field that the document lacks
// does not change it.
func (e *extractor) fingerprint(s *schema.Schema) uint64 {
	b := appendFloat(e.scratch[:0], e.score)
	b = append(b, byte(e.language), byte(e.payload.Kind))
	b = le.AppendUint64(b, uint64(e.fieldExpiry))
	b = le.AppendUint64(b, xxhash.Sum64(e.payload.Bytes))
	for _, f := range s.Fields {
		for _, v := range e.valuesOf(f) {
			b = le.AppendUint16(b, uint16(f.Number))
			b = le.AppendUint64(b, xxhash.Sum64(v.Bytes)^math.Float64bits(v.Number))
		}
	}
	for _, f := range e.missing {
		b = le.AppendUint16(b, ^uint16(f.Number))
	}
	e.scratch = b
	return xxhash.Sum64(b)
}

// encode checks the values and writes their cells, except for those of vectors.
func (e *extractor) encode(s *schema.Schema) (*schema.Field, error) {
	e.record = append(e.record[:0], make([]byte, atCells)...)
	for _, f := range s.Fields {
		if values := e.valuesOf(f); len(values) > 0 {
			if err := e.encodeField(f, values, s.JSON); err != nil {
				return f, err
			}
		}
	}
	if e.payload.Kind == document.Text {
		e.record = appendCell(e.record, 0, cellPayload, e.payload.Bytes)
	}
	if e.fieldExpiry != document.Never {
		e.record = appendCell(e.record, 0, cellFieldExpiry, appendFloat(e.scratch[:0], float64(e.fieldExpiry)))
	}
	return nil, nil
}

// shortTag is the most bytes of a tag in a hash that the index keeps as if it were sortable.
// People group by such tags, and reading each key would take most of the time.
const shortTag = 24

// encodeField writes the cells of a field that has values. Only the first value is copied for sorting and grouping.
func (e *extractor) encodeField(f *schema.Field, values []document.Value, json bool) error {
	first := values[0].Bytes
	isSortableText := f.Is(schema.Sortable) && f.Type != schema.Numeric
	isShortTag := f.Type == schema.Tag && !json && len(first) <= shortTag
	switch {
	case isSortableText && !f.Is(schema.Unnormalized):
		e.scratch = analysis.AppendFold(e.scratch[:0], first)
		e.record = appendCell(e.record, f.Number, cellColumn, e.scratch)
	case isSortableText || isShortTag:
		e.record = appendCell(e.record, f.Number, cellColumn, first)
	}

	switch f.Type {
	case schema.Numeric, schema.Geo:
		return e.encodeNumbers(f, values)
	case schema.Shape:
		return e.encodeShape(f, first)
	}
	return nil
}

// encodeShape makes the lowest x of the shape's box its key in the field's tree.
func (e *extractor) encodeShape(f *schema.Field, wkt []byte) error {
	s, err := shape.Parse(string(wkt), f.Is(schema.Flat))
	if err != nil {
		return fmt.Errorf("Error indexing geoshape: %w", err)
	}
	box := s.Box()
	b := e.scratch[:0]
	for _, x := range [...]float64{box.MinX, box.MaxX, box.MinY, box.MaxY} {
		b = appendFloat(b, x)
	}
	e.record = appendCell(e.record, f.Number, cellNumbers, b[:floatBytes])
	e.record = appendCell(e.record, f.Number, cellShape, s.Append(b))
	return nil
}

// encodeNumbers keeps the first number in its place, for sorting, and drops repetitions.
func (e *extractor) encodeNumbers(f *schema.Field, values []document.Value) (err error) {
	e.numbers = e.numbers[:0]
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
		e.numbers = append(e.numbers, v.Number)
	}
	first, rest := e.numbers[0], e.numbers[1:]
	e.scratch = appendFloat(e.scratch[:0], first)
	slices.Sort(rest)
	for _, n := range slices.Compact(rest) {
		if n != first {
			e.scratch = appendFloat(e.scratch, n)
		}
	}
	e.record = appendCell(e.record, f.Number, cellNumbers, e.scratch)
	return nil
}

// geohash reads "longitude,latitude", and returns the 52-bit geohash that GEOADD would give it.
func geohash(b []byte) (float64, error) {
	b = bytes.TrimSpace(b)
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

// Estimates of scratch space include the garbage that buffers leave behind as they grow.
const (
	scratchFactor = 4
	valueScratch  = scratchFactor * 40 // bytes per extracted value
)

// scratchBytes is the memory that the extracted values take so far.
func (e *extractor) scratchBytes() int64 {
	return int64(valueScratch*len(e.values) + scratchFactor*(e.source.Buffered()+e.copied))
}
