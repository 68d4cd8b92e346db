package jsoncmd

import (
	"cmp"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/sys/offheap"
)

// parsePath makes text the current path.
func (c *call) parsePath(text []byte) error {
	c.matches = c.matches[:0]
	return pathError(c.path.Reset(text))
}

// find parses a path and collects its matches in doc.
func (c *call) find(path []byte) error {
	if err := c.parsePath(path); err != nil {
		return err
	}
	return c.collect(&c.path, false)
}

// collect fills matches, with one set only with the first. If there are many, it counts them
// before it allocates their memory.
func (c *call) collect(p *jsonpath.Path, one bool) error {
	matches, depths, err := c.collectUpTo(p, one, maxKeptValues/2)
	if err != nil || matches == len(c.matches) {
		return err
	}
	perMatch, perLevel := offheap.SizeOf[match]()+offheap.SizeOf[*match](), offheap.SizeOf[int32]()
	if matches > cap(c.matches) || depths > cap(c.places) {
		if !c.budget.Take(matches*perMatch + depths*perLevel) {
			return c.budget.Err()
		}
		c.matches, c.targets = make([]match, 0, matches), make([]*match, 0, matches)
		c.places = make(jsondoc.Place, 0, depths)
	}
	c.finder.Budget = nil // this evaluation has been paid for
	_, _, err = c.collectUpTo(p, one, matches)
	c.finder.Budget = c.budget
	return err
}

// collectUpTo keeps that many matches at most. It returns the number of all, and the sum of their depths.
func (c *call) collectUpTo(p *jsonpath.Path, one bool, most int) (matches, depths int, err error) {
	c.matches, c.places = c.matches[:0], c.places[:0]
	err = c.finder.Each(p, c.doc.Root(), func(v jsondoc.Value) bool {
		matches++
		depths += len(c.finder.Place())
		if matches <= most {
			start := len(c.places)
			c.places = append(c.places, c.finder.Place()...)
			c.matches = append(c.matches, match{value: v, place: c.places[start:len(c.places):len(c.places)]})
		}
		return !one
	})
	return matches, depths, pathError(err)
}

// eachMatch calls write for the matches of the current path, without keeping them, and charges
// for the reply. It returns their number.
func (c *call) eachMatch(write func(i int, v jsondoc.Value)) (n int, err error) {
	err = c.finder.Each(&c.path, c.doc.Root(), func(v jsondoc.Value) bool {
		write(n, v)
		n++
		return c.checkReply(0) == nil
	})
	return n, cmp.Or(c.checkReply(0), pathError(err))
}
