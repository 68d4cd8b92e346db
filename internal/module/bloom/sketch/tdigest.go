package sketch

import (
	"cmp"
	"math"
	"slices"
	"unsafe"

	"sigrun/internal/base/num"
	"sigrun/internal/memory/budget"
	"sigrun/internal/sys/offheap"
)

// TDigest is a merging t-digest (Dunning and Ertl, "Computing Extremely Accurate Quantiles Using t-Digests", 2019).
//
// It sums up sorted values by centroids, each the mean of some neighbors. A centroid in the middle of the distribution
// may stand for many values, but one near either end for only a few. So the extreme quantiles, which matter most, are
// the most accurate. New values are appended to the main list as centroids of weight 1. When the list reaches its
// capacity, it is compressed: sorted, and its neighbors joined.
//
// Compressing loses information, so reads and saves must not do it: a replica would drift from
// its primary. They only sort the list, stably, which changes no later result. Reads answer
// from a compressed copy in the extra list.
type TDigest struct{ Sketch }

// Centroid stands for Weight values. A weight is a whole number, at least 1.
type Centroid struct{ Mean, Weight float64 }

// TDigestState describes a digest.
type TDigestState struct {
	Compression  int64 // 1 to MaxCompression
	Min, Max     float64
	Weight       float64 // total weight of all centroids; nothing is added beyond MaxWeight
	Compressions int64   // how often the main list has been compressed

	// These are for TDIGEST.INFO, and differ between copies. Like RedisBloom's, they count a read after a write as a
	// compression.
	Merged, Unmerged, Summaries int64
	UnmergedWeight              float64

	sorted bool // the main list is sorted by mean
}

// Limits of a digest.
const (
	MaxCompression = (math.MaxInt32 - 10) / 6
	MaxWeight      = 1 << 62
)

// NewTDigest returns an empty digest. It allocates as it fills.
func NewTDigest(h *offheap.Heap, compression int64) TDigest {
	t := TDigest{create(h, TypeTDigest, TDigestState{Compression: compression})}
	t.Reset()
	return t
}

// RestoreTDigest returns a digest with a copy of centroids. The input may be hostile.
//
// Large weights round, so the total drifts from their sum. A wrong total is therefore corrected,
// not refused: any digest that was accepted once must load again after further writes.
func RestoreTDigest(h *offheap.Heap, s TDigestState, centroids []Centroid) (TDigest, error) {
	if s.Compression < 1 || s.Compression > MaxCompression {
		return TDigest{}, ErrInvalid
	}
	var sum float64
	for _, c := range centroids {
		if valid := c.Weight >= 1 && c.Weight <= 2*MaxWeight; !valid { // written this way to reject NaN too
			return TDigest{}, ErrInvalid
		}
		sum += c.Weight
	}
	const rounding = 1e-6
	if agrees := math.Abs(sum-s.Weight) <= sum*rounding; !agrees {
		s.Weight = sum
	}

	s.Merged = int64(len(centroids))
	t := TDigest{create(h, TypeTDigest, s)}
	list := resize[Centroid](t.Sketch, &t.header().main, len(centroids))
	copy(list, centroids)
	return t, nil
}

// State is a read-only view of the state.
func (t TDigest) State() *TDigestState { return stateOf[TDigestState](t.Sketch) }

// Capacity bounds the length of the main list. The formula is that of RedisBloom.
func (s *TDigestState) Capacity() int64 { return 6*s.Compression + 10 }

// Reset removes all values.
func (t TDigest) Reset() {
	t.eachBlock(t.release)
	*t.State() = TDigestState{Compression: t.State().Compression, Min: math.MaxFloat64, Max: -math.MaxFloat64}
}

// Add adds a finite value. The caller keeps the total within MaxWeight.
func (t TDigest) Add(c Centroid) {
	s, h := t.State(), t.header()
	if int64(h.main.len) >= s.Capacity()-1 {
		t.compress()
	}
	push(t.Sketch, &h.main, c)
	s.sorted = false
	h.extra.len = 0 // the summary is out of date

	s.Min, s.Max = min(s.Min, c.Mean), max(s.Max, c.Mean)
	s.Weight += c.Weight
	s.Unmerged++
	s.UnmergedWeight += c.Weight
}

const centroidSize = int(unsafe.Sizeof(Centroid{}))

// Growth is the size in bytes of the block that adding n values allocates, or 0 if they fit.
func (t TDigest) Growth(n int) int {
	main := t.header().main
	size := int(min(int64(main.len+n), t.State().Capacity())) * centroidSize
	if main.ref != 0 && size <= t.Heap.Size(main.ref) {
		return 0
	}
	return size + size/4
}

// SummaryBytes is the most memory that the next call of Summary allocates.
func (t TDigest) SummaryBytes() int {
	if h := t.header(); h.extra.len == 0 {
		return t.SummaryLen() * centroidSize
	}
	return 0
}

// SummaryLen is about the most centroids that the summary has.
func (t TDigest) SummaryLen() int { return min(t.header().main.len, int(t.State().Compression)) }

// CheckMerge charges for merging sources into a new digest, and fails if the quota is too small.
func CheckMerge(compression int64, sources []TDigest, quota *Quota) error {
	const stepsPerCentroid = 4
	var centroids int64
	for _, t := range sources {
		if !quota.Budget.Take(t.SummaryBytes()) {
			return quota.Budget.Err()
		}
		// The result is compressed before each source, which leaves fewer centroids than its compression.
		visited := min(centroids, compression) + int64(t.SummaryLen())
		quota.Budget.Work(budget.Product(visited, stepsPerCentroid))
		centroids += int64(t.header().main.len)
	}

	merged := TDigestState{Compression: compression}
	_, err := quota.take(uint64(min(centroids, merged.Capacity())), uint64(centroidSize))
	return err
}

// Merge adds the values of another digest to t, which has not been read yet. The caller keeps
// the total within MaxWeight.
func (t TDigest) Merge(from TDigest) {
	s, summary := t.State(), from.Summary()
	if s.Unmerged > 0 {
		t.compress()
	}
	for _, c := range summary.centroids {
		t.Add(c)
	}
	s.Min, s.Max = min(s.Min, summary.min), max(s.Max, summary.max)
}

// Centroids is a read-only view of the main list, by ascending means.
func (t TDigest) Centroids() []Centroid {
	all := view[Centroid](t.Sketch, t.header().main)
	if s := t.State(); !s.sorted {
		sortStably(all)
		s.sorted = true
	}
	return all
}

// sortStably sorts by means. A stable sort is slow for long lists, unless they are nearly sorted. Most of a list is
// new values at its end. Equal ones among them cannot be told apart, so a fast sort can put them in order first.
func sortStably(all []Centroid) {
	byMean := func(a, b Centroid) int { return cmp.Compare(a.Mean, b.Mean) }
	plain := func(c Centroid) bool {
		negativeZero := c.Mean == 0 && math.Signbit(c.Mean) // -0 equals 0, but prints differently
		return c.Weight == 1 && !negativeZero
	}
	start := len(all)
	for start > 0 && plain(all[start-1]) {
		start--
	}
	if n := len(all) - start; n > 0 && n <= fewNew && slices.IsSortedFunc(all[:start], byMean) {
		mergeNew(all, start)
		return
	}
	slices.SortFunc(all[start:], byMean)
	if start > 0 {
		slices.SortStableFunc(all, byMean)
	}
}

// fewNew is the most values that mergeNew takes. That is enough for the default compression.
const fewNew = 1024

// mergeNew sorts the values from start on, which have the weight 1, and merges them into the sorted ones before.
func mergeNew(all []Centroid, start int) {
	values := make([]float64, 0, fewNew)
	for _, c := range all[start:] {
		values = append(values, c.Mean)
	}
	slices.Sort(values)
	for old := start; len(values) > 0; {
		to, last := old+len(values)-1, values[len(values)-1]
		if old > 0 && cmp.Less(last, all[old-1].Mean) {
			all[to] = all[old-1]
			old--
		} else {
			all[to] = Centroid{last, 1}
			values = values[:len(values)-1]
		}
	}
}

// compress joins the centroids of the main list in place.
func (t TDigest) compress() {
	all := t.Centroids()
	joined := all[:0]
	t.State().cluster(all, func(c Centroid) { joined = append(joined, c) })
	t.header().main.len = len(joined)
	t.State().Compressions++
}

// cluster joins neighbors as far as the paper's scale function k₂ allows, and emits the results in order. At the
// quantile q, the weight of a centroid may be at most proportional to q(1-q).
func (s *TDigestState) cluster(sorted []Centroid, emit func(Centroid)) {
	scale := float64(s.Compression) / (2 * math.Pi * s.Weight * num.Log(s.Weight))
	s.Merged = 1
	s.Unmerged, s.UnmergedWeight = 0, 0

	open := sorted[0]
	var before float64 // the weight of the emitted centroids
	for _, c := range sorted[1:] {
		weight := open.Weight + c.Weight
		from, to := before/s.Weight, (before+weight)/s.Weight
		if size := weight * scale; size <= from*(1-from) && size <= to*(1-to) {
			open = open.join(c)
			continue
		}
		emit(open)
		before += open.Weight
		open = c
		s.Merged++
	}
	emit(open)
}

// join returns the centroid of c and its upper neighbor. Rounding cannot take the mean beyond either.
func (c Centroid) join(next Centroid) Centroid {
	weight := c.Weight + next.Weight
	mean := c.Mean + (next.Mean-c.Mean)*next.Weight/weight
	if math.IsInf(mean, 0) {
		// The conversions forbid fused operations, which round differently.
		mean = float64(c.Weight/weight*c.Mean) + float64(next.Weight/weight*next.Mean)
	}
	return Centroid{max(c.Mean, min(mean, next.Mean)), weight}
}

// Summary returns the distribution of the values. It is valid until the next change.
func (t TDigest) Summary() Summary {
	s, h := t.State(), t.header()
	if h.extra.len == 0 && h.main.len > 0 {
		s.Summaries += min(s.Unmerged, 1)
		s.cluster(t.Centroids(), func(c Centroid) { push(t.Sketch, &h.extra, c) })
	}
	return Summary{view[Centroid](t.Sketch, h.extra), s.Min, s.Max, s.Weight}
}
