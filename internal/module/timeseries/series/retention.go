package series

// A sample that has left the retention is hidden at first, and freed only later. So a mistake can
// be undone: deleting a sample from the far future, or raising the retention again, shows the
// hidden samples once more.
//
// A hidden sample also stays while a late one can still make a rule recompute its bucket (see History).
//
// When samples are freed depends only on the samples, the rules and the count of untrimmed samples,
// not on the layout of the chunks. Files carry that count, so all copies of a series agree.

// TrimEvery is how many samples are appended between two retention trims. So a wrong timestamp or retention can be
// undone for at least that many appends.
const TrimEvery = 512

// Floor is the earliest time within the retention.
func (s Series) Floor() int64 {
	if s.options.Retention == 0 {
		return 0
	}
	return max(0, s.last.Time-s.options.Retention)
}

// Untrimmed is how many of the newest samples count towards the next trim: from 1 to TrimEvery,
// or 0 if the series has no retention or no sample.
func (s Series) Untrimmed() int { return s.untrimmed }

// SetUntrimmed restores the result of Untrimmed. It accepts any n.
func (s Series) SetUntrimmed(n int) {
	s.untrimmed = 0
	if s.options.Retention > 0 {
		s.untrimmed = min(max(n, 1), TrimEvery, s.stored)
	}
}

// trimIfDue counts a sample that is about to be appended. Every TrimEvery samples, it frees hidden ones.
func (s Series) trimIfDue() {
	if s.options.Retention == 0 {
		return
	}
	if s.untrimmed == TrimEvery {
		// Measure the retention from the oldest sample since the last trim, because later ones may have wrong
		// timestamps.
		v := s.View()
		floor := v.timeOfNewest(TrimEvery) - s.options.Retention
		trimBefore(floor, s)
		s.untrimmed = 0
	}
	s.untrimmed++
}

// trimBefore frees the samples before floor, except for those that the rules of s need.
func trimBefore(floor int64, s Series) {
	v := s.View()
	if floor <= v.oldest() {
		return
	}
	cut := floor
	for r := range s.EachRule {
		cut = min(cut, r.History(s).neededFrom(floor))
	}
	if cut <= v.oldest() {
		return
	}

	var list []Rule
	for r := range s.EachRule {
		if summary, needed := r.History(s).summarize(cut); needed {
			list = append(list, summary)
		}
	}
	s.summaries.store(s.heap, list)
	s.remove(0, cut-1)
}

// timeOfNewest is the time of the nth sample from the end, for 1 ≤ n ≤ Stored. Hidden ones count.
func (v *View) timeOfNewest(n int) int64 {
	tail, chunks := v.tail, v.chunks
	if n <= len(tail) {
		return tail[len(tail)-n].Time
	}

	n -= len(tail)
	i := len(chunks) - 1
	for ; n > chunks[i].Len(); i-- {
		n -= chunks[i].Len()
	}
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	samples := w.decode(v.space, chunks[i], 0)
	return samples[len(samples)-n].Time
}
