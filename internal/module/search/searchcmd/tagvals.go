package searchcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// tagVals is FT.TAGVALS index field.
func (f queryCommands) tagVals(c *command.Ctx) error {
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return err
	}
	field := ix.Schema().Field(string(c.Arg(2)))
	switch {
	case field == nil:
		return command.ReplyError("No such field")
	case field.Type != schema.Tag:
		return command.ReplyError("Not a tag field")
	}

	r := f.svc.NewRequest(nil)
	r.Timeout = 0
	r.NoWarnings = true
	return f.svc.Read(c, ix, r, func(v *search.View) error {
		if err := v.Ready(query.New(query.MatchNone)); err != nil {
			return err
		}
		mark, n := c.W.Mark(), 0
		for tag, t := range v.Index().TermsFrom(&v.Index().Fields[field.Number].Tags, nil) {
			if !v.ChargeReply(len(tag)) {
				break
			}
			if occurs(v, t, schema.AllFields) {
				c.W.Bulk(tag)
				n++
			}
		}
		search.InsertHeader(c.W, mark, v.Budget(), func() { c.W.PatchSet(mark, n) })
		return nil
	})
}

// occurs reports whether a document that v can see has a term, which may be nil, in one of the fields. A term stays in
// its dictionary for a while after its last document has gone.
func occurs(v *search.View, t *postings.Term, in schema.Mask) bool {
	const postingSteps = 4
	if t == nil {
		return false
	}
	it := t.Iterator(v.Index().Heap)
	for it.Seek(it.ID+1) != postings.End && v.Budget().Work(postingSteps) {
		if index.FieldsOf(&it).Intersects(in) && v.Sees(it.ID) {
			return true
		}
	}
	return false
}
