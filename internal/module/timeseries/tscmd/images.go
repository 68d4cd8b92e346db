package tscmd

import (
	"bytes"
	"slices"
	"sync"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/thread"
)

// state is a series as it was when a query began: the series itself, or its before-image if it has changed since.
type state interface {
	Labels() series.Labels
	Last() (series.Sample, bool)
	View() series.View
	Source() (key []byte, ok bool)
	RuleFor(destination []byte) *series.Rule
}

// needs says which parts of which series a query reads.
type needs struct {
	filter   *filter
	samples  bool // the query reads the samples in [from, to]
	from, to int64
	links    bool // the query reads sources and rules, even of series that do not match
}

// image is a before-image: a copy of the parts of a series that a query reads, made before the series changed.
type image struct {
	key        string
	labels     series.Labels
	last       series.Sample
	hasSamples bool
	view       series.View // detached, so later writes do not affect it
	source     []byte
	hasSource  bool
	links      []series.Link
}

func (x *image) Labels() series.Labels       { return x.labels }
func (x *image) Last() (series.Sample, bool) { return x.last, x.hasSamples }
func (x *image) View() series.View           { return x.view }
func (x *image) Source() ([]byte, bool)      { return x.source, x.hasSource }

func (x *image) RuleFor(destination []byte) *series.Rule {
	for i := range x.links {
		if bytes.Equal(x.links[i].Key, destination) {
			return &x.links[i].Rule
		}
	}
	return nil
}

// The memory of images, in bytes, apart from their keys, labels and samples.
const (
	bytesPerChange = 64
	bytesPerImage  = 400
	bytesPerLink   = 240
)

// images keeps the images for one query. Writers make them, so it is safe for concurrent use.
type images struct {
	needs
	memory sharedBudget

	mu       thread.Mutex
	changed  map[string]*image // changed key → image, or nil if the query needs none
	matching []*image          // the images that the filter selects
	closed   bool
}

// Changing implements keyspace.Listener.
func (all *images) Changing(key []byte, o value.Object, ok bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if _, known := all.changed[string(key)]; known || all.closed {
		return
	}
	if !all.memory.take(bytesPerChange + len(key)) {
		return
	}
	if all.changed == nil {
		all.changed = map[string]*image{}
	}

	name := string(key)
	var x *image
	if ok && timeseries.Is(o) {
		x = all.copy(name, timeseries.Of(o))
	}
	all.changed[name] = x
}

// copy returns the image of s, or nil if the query does not need one or has no memory left.
func (all *images) copy(key string, s series.Series) *image {
	matches := all.filter.matches(s.Labels(), nil)
	linked := all.links && isLinked(s)
	if !matches && !linked {
		return nil
	}
	var view series.View
	if matches && all.samples {
		view = s.View().Narrowed(all.from, all.to)
	}
	if !all.memory.take(bytesPerImage + len(s.Labels()) + view.DetachedSize() + bytesPerLink*len(s.Rules())) {
		return nil
	}

	x := &image{key: key, view: view}
	if linked {
		source, hasSource := s.Source()
		x.source, x.hasSource = bytes.Clone(source), hasSource
		x.links = s.Links()
	}
	if matches {
		x.labels = slices.Clone(s.Labels())
		x.last, x.hasSamples = s.Last()
		s.Detach(&x.view, all.memory.take)
		all.matching = append(all.matching, x)
	}
	return x
}

// of reports whether a key has changed, and returns its image if it has one.
func (all *images) of(key string) (x *image, changed bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	x, changed = all.changed[key]
	return x, changed
}

// matches returns the images so far that the filter selects.
func (all *images) matches() []*image {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.matching
}

// close frees the images. Writers then no longer use the filter, which refers to the command's arguments.
func (all *images) close() {
	all.mu.Lock()
	all.closed = true
	all.mu.Unlock()
	for _, x := range all.matching {
		x.view.Release()
	}
	all.memory.close()
}

// sharedBudget is a budget for the memory that writers take on behalf of a query.
type sharedBudget struct {
	mu     sync.Mutex
	budget budget.Budget
}

func (b *sharedBudget) take(bytes int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.budget.Take(bytes)
}

func (b *sharedBudget) spent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.budget.Spent()
}

func (b *sharedBudget) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.budget.Close()
}
