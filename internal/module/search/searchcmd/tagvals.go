package searchcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

// tagVals is FT.TAGVALS index field.
func (f queryCommands) tagVals(c *command.Ctx) error {
	ix, err := openIndex(f.svc, c, errUnknownIndex)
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
		for tag, t := range ix.Fields[field.Number].Tags.From(ix.Heap, nil) {
			if !v.ChargeReply(len(tag)) {
				break
			}
			if occurs(c.Tx, ix, t, schema.AllFields) {
				c.W.Bulk(tag)
				n++
			}
		}
		c.W.PatchSet(mark, n)
		return nil
	})
}

// occurs reports whether a document that tx can see has a term, which may be nil, in one of the fields. A term stays in
// its dictionary for a while after its last document has gone.
func occurs(tx *keyspace.Txn, ix *search.Index, t *postings.Term, in schema.Mask) bool {
	if t == nil {
		return false
	}
	it := t.Iterator(ix.Heap)
	for it.Seek(it.ID+1) != postings.End {
		isLive := ix.Docs.Metadata(it.ID).Expiry >= tx.Now()
		if index.FieldsOf(&it).Intersects(in) && isLive && !tx.Hidden(ix.Docs.ByID(it.ID).Key()) {
			return true
		}
	}
	return false
}
