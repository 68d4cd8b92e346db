package searchcmd

import (
	"bytes"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/schema"
)

// HIGHLIGHT and SUMMARIZE name the attributes of the reply. They change those that show a text field.

const (
	errNoOffsets = command.ReplyError("Cannot use highlight/summarize because NOOFSETS was specified at index level")
	errWholeJSON = command.ReplyError("HIGHLIGHT/SUMMARIZE on JSON indexes requires RETURN with explicit field names")
	errManyTexts = command.ReplyError("HIGHLIGHT/SUMMARIZE is not supported for JSON fields with multi-value JSONPath")
)

// markup is a HIGHLIGHT or SUMMARIZE clause.
type markup[T any] struct {
	fields [][]byte // the attributes to mark up; empty for all
	how    T
}

// markupOf returns the options of the last clause that applies to the attribute name.
func markupOf[T any](all []markup[T], name []byte) (how T, ok bool) {
	for _, t := range all {
		named := slices.ContainsFunc(t.fields, func(f []byte) bool { return bytes.Equal(f, name) })
		if named || len(t.fields) == 0 {
			how, ok = t.how, true
		}
	}
	return how, ok
}

// namesIn returns the attributes that the clauses name.
func namesIn[T any](all []markup[T]) (names [][]byte) {
	for _, t := range all {
		names = append(names, t.fields...)
	}
	return names
}

func (s *searchArgs) hasMarkup() bool { return len(s.highlights)+len(s.summaries) > 0 }

func (s *searchArgs) isMarkedUp(name []byte) bool {
	_, highlight := markupOf(s.highlights, name)
	_, summarize := markupOf(s.summaries, name)
	return highlight || summarize
}

// checkMarkup refuses the clauses that could have no effect.
func (r *results) checkMarkup() error {
	switch {
	case !r.hasMarkup():
		return nil
	case !r.schema.Has(schema.Highlights):
		return errNoOffsets
	case r.schema.JSON && len(r.returned) == 0:
		return errWholeJSON
	}

	named := append(namesIn(r.highlights), namesIn(r.summaries)...)
	shown := map[string]*schema.Field{}
	for _, o := range r.outputs {
		hasManyValues := r.schema.JSON && o.distance == notDistance && o.column.Multiple()
		if hasManyValues && r.view.Budget().Work(len(named)) && r.isMarkedUp(o.name) {
			return errManyTexts
		}
		shown[string(o.name)] = o.column.Field()
	}
	for _, name := range named {
		switch f, isReturned := shown[string(name)]; {
		case f != nil || r.schema.Field(string(name)) != nil:
		case isReturned:
			return command.Errorf("Property `%s` is not in schema", name)
		default:
			return command.Errorf("No such property `%s`", name)
		}
	}
	return nil
}

// markUp highlights and summarizes an attribute that shows f, which may be nil.
func (r *results) markUp(name []byte, f *schema.Field, v document.Value) document.Value {
	if f == nil || f.Type != schema.Text || !r.isMarkedUp(name) {
		return v
	}
	text, ok := v.OnlyText()
	if !ok {
		return v
	}

	tags, _ := markupOf(r.highlights, name)
	summary, summarize := markupOf(r.summaries, name)
	b := r.view.Budget()
	analyzer := analysis.Analyzer{
		Language:   r.request.Language,
		StopWords:  r.schema.StopWords,
		Separators: r.schema.Text.Separators,
		Stems:      !f.Is(schema.NoStem),
		Phonetic:   f.Is(schema.Phonetic),
	}
	hits := analyzer.Hits(text, r.matches.IDFs(), b)
	defer b.Release(len(hits) * analysis.HitBytes)

	const copies = 3 // copies of the text that exist while a summary is built
	perHit := len(tags.Open) + len(tags.Close) + len(summary.Separator)
	size := copies * (len(text) + len(hits)*perHit)
	if !b.Take(size) {
		return document.TextValue(nil)
	}
	defer b.Release(size)
	if summarize {
		return document.TextValue(summary.Summarize(text, hits, tags))
	}
	return document.TextValue(tags.Highlight(text, hits))
}
