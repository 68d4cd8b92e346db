package compress

import (
	"bytes"
	"math"
	"sync"

	"sigrun/internal/storage/codec"
)

// trainer decides when to train a dictionary, and collects the samples from the values that are being compressed. It
// does so at first, then at growing intervals, and whenever the data begins to compress differently.
//
// Each audience has a schedule of its own. Its samples, or later its encoder, take about a megabyte, so only some
// audiences have one at a time. One that has had no value for a while makes way for another, and its frames stay.
//
// It is safe for concurrent use.
type trainer struct {
	codec *codec.Codec
	limit func() int64 // the server's memory limit

	mu        sync.Mutex
	schedules map[codec.Audience]*schedule
	noted     int64 // bytes of all values so far
}

// schedule is the state of one audience. All amounts are bytes of plain values. The zero value collects samples.
type schedule struct {
	samples  [][]byte
	sampled  int
	wait     int   // bytes to compress before sampling starts again
	interval int   // the value from which wait counts down
	last     int64 // trainer.noted at the audience's last value

	seen, saved int64 // bytes compressed and saved in the current window
	// usual is the fraction of bytes saved in the first window after training. It is valid if windows > 0.
	usual   float64
	windows int
}

const (
	maxSample = 32 << 10 // bytes sampled per value; a dictionary helps little beyond that

	// A training costs as much as compressing 2 MB. A dictionary takes about 300 KB of memory, which the least gain for
	// which the codec adopts one only makes up for over 20 MB of values.
	firstInterval  = 32 << 20
	intervalGrowth = 4
	maxInterval    = 512 << 20

	window = 4 << 20
	drift  = 0.1 // a larger change in the fraction saved triggers retraining

	// There is room for leastSchedules, and for one more with each bytesPerSchedule of the memory limit.
	leastSchedules   = 8
	bytesPerSchedule = 64 << 20
)

// note records a committed batch. It reports whether the samples of an audience are complete.
func (t *trainer) note(b *batch) (complete bool) {
	for _, it := range b.items {
		complete = t.noteValue(it.audience, it.flat, len(it.frame.Body)) || complete
	}
	return complete
}

// noteValue is like note for one value. size is that of its frame, or 0 if it has not shrunk.
func (t *trainer) noteValue(a codec.Audience, plain []byte, size int) (complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.noted += int64(len(plain))
	s := t.scheduleOf(a)
	if s == nil {
		return false
	}
	s.last = t.noted
	if s.wait > 0 {
		s.watch(len(plain), size)
	} else if !s.full() {
		sample := bytes.Clone(plain[:min(len(plain), maxSample)])
		s.samples = append(s.samples, sample)
		s.sampled += len(sample)
	}
	return s.full()
}

// scheduleOf returns the schedule of an audience, or nil if it cannot have one now. The caller holds mu.
func (t *trainer) scheduleOf(a codec.Audience) *schedule {
	if s := t.schedules[a]; s != nil || a == codec.Blind {
		return s
	}
	// Half of the slots stay for the dictionaries that have been replaced.
	room := int(min(leastSchedules+t.limit()/bytesPerSchedule, codec.MaxDictionaries/2))
	for other, s := range t.schedules {
		if len(t.schedules) >= room && t.noted-s.last > window && s.wait != training {
			delete(t.schedules, other)
			t.codec.Retire(other)
		}
	}
	if len(t.schedules) >= room {
		return nil
	}
	if t.schedules == nil {
		t.schedules = map[codec.Audience]*schedule{}
	}
	t.schedules[a] = &schedule{}
	return t.schedules[a]
}

// training is schedule.wait between take and trained.
const training = math.MaxInt

// watch counts down to the next training, or ends the wait if the data has changed.
func (s *schedule) watch(length, size int) {
	if s.wait == training {
		return
	}
	s.wait -= length
	s.seen += int64(length)
	if size > 0 {
		s.saved += int64(length - size)
	}
	if s.seen < window {
		return
	}
	part := float64(s.saved) / float64(s.seen)
	if s.windows == 0 {
		s.usual = part
	}
	s.seen, s.saved = 0, 0
	s.windows++
	if math.Abs(part-s.usual) > drift {
		s.wait = 0
	}
}

func (s *schedule) full() bool { return s.sampled >= codec.MostSamples }

// fullest returns the schedule with the most samples. The caller holds mu.
func (t *trainer) fullest() (a codec.Audience, s *schedule) {
	s = &noSamples
	for audience, other := range t.schedules {
		if other.sampled > s.sampled {
			a, s = audience, other
		}
	}
	return a, s
}

var noSamples schedule

func (t *trainer) full() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, s := t.fullest()
	return s.full()
}

// take returns the samples of an audience if they are complete, or nil. If settle is true, codec.LeastSamples bytes are
// enough. A caller that gets samples must call trained afterwards.
func (t *trainer) take(settle bool) (codec.Audience, [][]byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a, s := t.fullest()
	if s.sampled < codec.LeastSamples || !s.full() && !settle {
		return a, nil
	}
	samples := s.samples
	s.samples, s.sampled, s.wait = nil, 0, training
	return a, samples
}

// trained schedules the next training of an audience. adopted says whether the codec uses the new dictionary.
func (t *trainer) trained(a codec.Audience, adopted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.schedules[a]
	interval := min(max(s.interval*intervalGrowth, firstInterval), maxInterval)
	if adopted {
		interval = firstInterval
	}
	*s = schedule{wait: interval, interval: interval, last: t.noted}
}

// reset drops the samples, and starts again as for new data. It must not be called between take and trained.
func (t *trainer) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.schedules = nil
}
