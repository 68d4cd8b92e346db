package aggregate

import "slices"

// Candidates finds the documents of one shard that can get past the first SORTBY or LIMIT, in
// ascending order. dropped is how many others count towards the total. If ok is false, the plan
// needs all documents, and none has been read.
func (plan *Plan) Candidates(source Source) (docs []uint64, dropped int, ok bool, err error) {
	if plan.first == nil {
		return nil, 0, false, nil
	}
	head, wider := *plan, *plan.first
	if wider.count > 0 {
		wider.offset, wider.count = 0, wider.offset+wider.count
	}
	var kept stage // later stages only load fields
	head.steps = append(slices.Clone(plan.steps[:plan.firstAt]), wider.build, func(p *Pipeline) { kept = p.last })
	p, err := head.Start(source)
	if err != nil {
		return nil, 0, false, err
	}
	for r := kept(); r != nil; r = kept() {
		docs = append(docs, r.doc)
	}
	if slices.Sort(docs); wider.count == 0 || len(wider.keys) > 0 {
		dropped = p.total - len(docs)
	}
	return docs, dropped, true, p.err
}

// AddDropped counts the documents that Candidates has left out.
func (p *Pipeline) AddDropped(n int) { p.total += n }

// ReadsAll reports whether the pipeline calls Source.Each.
func (p *Pipeline) ReadsAll() bool { return p.scope.loadAll }
