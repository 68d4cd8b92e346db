package series

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/testkit/heaptest"
)

func detach(s Series) View {
	v := s.View()
	s.Detach(&v, func(int) bool { return true })
	return v
}

// sawtooth returns a series of several chunks, and its samples.
func sawtooth(t *testing.T) (s Series, samples []Sample) {
	s = New(heaptest.New(t), Options{}, nil)
	t.Cleanup(func() { s.FreeSome(math.MaxInt) })
	for time := range int64(2000) {
		samples = append(samples, Sample{Time: time, Value: float64(time % 7)})
		s.Put(samples[time], Block)
	}
	return s, samples
}

// Each change frees a chunk, and the next one gets its block, with the same times and the same size.
func TestLoansOutlastReusedBlocks(t *testing.T) {
	s, samples := sawtooth(t)
	var views []View
	var wants [][]Sample
	for value := range 6 {
		views = append(views, detach(s))
		wants = append(wants, slices.Clone(samples))
		samples[100].Value = float64(value)
		s.Put(samples[100], KeepLast)
	}
	for i := range views {
		expect(t, views[i], wants[i])
		views[i].Release()
	}
	if s.loans() != nil || s.lender != 0 || register.loans != nil {
		t.Error("loans are still registered after all views were released")
	}
}

func TestRefusedChunkIsLeftOut(t *testing.T) {
	s, samples := sawtooth(t)
	v := s.View()
	s.Detach(&v, func(int) bool { return false })
	defer v.Release()
	s.Put(Sample{Time: 0, Value: 9}, KeepLast)
	if got := v.Append(nil, 0, math.MaxInt); !slices.Equal(got, samples[v.Chunk(0).Len():]) {
		t.Errorf("the view has %d of %d samples, want all but the first chunk", len(got), len(samples))
	}
}
