package tscmd

import (
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// reader gives a query by labels a consistent view of all series as of its start, while writes go on.
//
// It reads a series in place, with its partition locked, unless the series has changed: then the writer has left an
// image (images.go). If a slice ends in the middle of a series, the reader detaches its view, and reads the rest
// without a lock.
type reader struct {
	*pacer
	readView *keyspace.ReadView
	images   images

	current  series.Series // the live series that lookup returned last
	view     series.View   // the samples that are being read
	attached bool          // view points into current, and needs its partition locked
	names    []byte        // buffer for the keys being prefetched
}

// newReader begins a query, whose reader the caller must close. The command has locked all partitions or none.
func newReader(p *pacer, n needs) *reader {
	r := &reader{pacer: p}
	r.images.needs = n
	r.images.memory.budget = p.c.Settings.Memory.Open(0)
	r.readView = p.c.Tx.NewReadView(&r.images)
	p.release = r.unlock
	return r
}

func (r *reader) close() {
	r.release = nil
	r.readView.End()
	r.images.close()
}

// unlock releases the partition. The labels, keys and rules of a state are then no longer valid.
func (r *reader) unlock() {
	if r.attached {
		r.attached = false
		r.current.Detach(&r.view, r.images.memory.take)
	}
	r.readView.Unlock()
}

// check returns why the query has to end, or nil if all that it has read so far is right.
func (r *reader) check() error {
	if r.images.memory.spent() { // an image is missing or incomplete
		r.c.Budget().Deny()
	}
	return r.err()
}

// lookup returns the series that a key held when the query began. It leaves the key's partition locked.
func (r *reader) lookup(key string) (s state, ok bool) {
	o, ok := r.readView.Lookup(key)
	if x, changed := r.images.of(key); changed {
		return x, x != nil
	}
	if !ok || !timeseries.Is(o) {
		return nil, false
	}
	r.current = timeseries.Of(o)
	return &r.current, true
}

// eachMatch visits the series that the filter selects and the user may read, in no order, and some of them twice.
// denied says that the filter selects others too. visit may call unlock once it is done with the labels.
func (r *reader) eachMatch(visit func(key string, labels series.Labels)) (denied bool, err error) {
	f, readsAll := r.images.filter, r.c.ReadsAllKeys()
	found := func(key string, labels series.Labels) {
		if readsAll || r.c.MayUseKey([]byte(key), false) {
			visit(key, labels)
		} else {
			denied = true
		}
	}

	for key := range r.readView.Candidates(f.clauses) {
		steps := stepsPerSeries
		s, ok := r.lookup(key)
		if _, changed := s.(*image); ok && !changed {
			steps += f.steps(s.Labels())
			if f.matches(s.Labels(), r.c.Budget()) {
				found(key, s.Labels())
			}
		}
		if !r.spend(steps) {
			return false, r.err()
		}
	}
	for _, x := range r.images.matches() {
		found(x.key, x.labels)
		if !r.spend(stepsPerSeries) {
			break
		}
	}
	return denied, r.check()
}

// openBucket returns what the option LATEST adds to the series of a key: no sample or one.
func (r *reader) openBucket(key string) []series.Sample {
	s, ok := r.lookup(key)
	if !ok {
		return nil
	}
	source, ok := s.Source()
	if !ok || !mayFollow(r.c, keyspace.KeyOf([]byte(key)), keyspace.KeyOf(source)) {
		return nil
	}
	last, hasSamples := s.Last()
	from, ok := r.lookup(string(source))
	if !ok {
		return nil
	}
	return bucketAfter(from.RuleFor([]byte(key)), last, hasSamples)
}

// withSamples calls read with the samples of s, which lookup has just returned. The view outlasts any pause.
func (r *reader) withSamples(s state, read func(v *series.View)) {
	r.view = s.View().Narrowed(r.images.from, r.images.to)
	if _, isImage := s.(*image); !isImage {
		r.attached = true
		defer r.view.Release()
	}
	defer func() { r.attached = false }()
	read(&r.view)
}
