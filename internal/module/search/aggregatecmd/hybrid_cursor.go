package aggregatecmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/expr"
)

// With WITHCURSOR, FT.HYBRID fuses nothing. As in Redis, it replies with two cursors, one for the ranking of each
// query. FT.CURSOR READ gives their rows like those of an aggregation, and __score is the score of that query alone.

// startCursors makes a cursor of each ranking, and reads nothing from it.
func (h *hybrid) startCursors(c *command.Ctx, v *search.View, both rankings, source makeSource) (err error) {
	for side, ranking := range both.sides {
		docs := make([]*fusedDoc, len(ranking))
		for i, r := range ranking {
			d := &fusedDoc{ranked: r}
			d.scores[side] = expr.Number(r.score)
			d.scores[fusedScore] = d.scores[side]
			if side == textScore && i < len(both.details) {
				d.textDetails = both.details[i]
			}
			docs[i] = d
		}

		k := &cursor{count: h.cursor.count, source: source(docs)}
		k.entry = search.Cursor{MaxIdle: h.cursor.entry.MaxIdle, State: k}
		h.adopt(c, k, len(docs))
		if k.pipeline, err = h.plan.Start(k.source); err != nil {
			return err
		}
		if err := k.endRead(); err != nil {
			return err
		}
		h.cursors[side] = k
	}
	h.warnings = v.Warnings()
	return nil
}

// adopt makes k a cursor of the hybrid query h, and accounts for the memory of docs documents.
func (h *hybrid) adopt(c *command.Ctx, k *cursor, docs int) {
	request := *h.request
	request.Subqueries = nil // cursor reads reply in the format of FT.AGGREGATE
	k.adopt(c, h.index, &request, h.format)
	k.fixed += fusedBytes * docs
}

// withCursors runs a query. With WITHCURSOR, it then keeps both cursors or neither, and replies with their ids.
func (f Commands) withCursors(c *command.Ctx, h *hybrid, query func() error) error {
	if h.request.Valkey {
		return f.withCursor(c, h.cursor, query)
	}
	if err := query(); err != nil || h.cursor == nil {
		return err
	}
	textID, err := f.park(c, h.cursors[textScore])
	if err != nil {
		return err
	}
	vectorID, err := f.park(c, h.cursors[vectorScore])
	if err != nil {
		f.svc.Cursors.Take(h.index, textID, c.Now())
		return err
	}

	c.W.Map(3)
	c.W.SimpleString("SEARCH")
	c.W.Int(textID)
	c.W.SimpleString("VSIM")
	c.W.Int(vectorID)
	writeWarnings(c.W, "warnings", h.warnings)
	return nil
}
