package timeseries

import (
	"bytes"
	"math"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

const wordBytes = 8

// load reads any version of the encoding. It adds the samples one by one, so that a damaged value cannot break their
// order.
func load(r *rdb.ModuleReader, b value.Builder) {
	s := series.New(b.Heap(), series.Options{}, nil)
	options := readHead(r, s)
	s.SetLabels(readLabels(r))
	links, openBuckets := readRules(r)

	// Chunks consist of whole words, unless the series goes back to a version that allowed any CHUNK_SIZE.
	wholeWords := r.ID.Version() >= withIgnore && options.ChunkSize%wordBytes == 0
	readChunk := func(r *rdb.ModuleReader, add func(series.Sample) bool) bool {
		return readCompressed(r, add, wholeWords)
	}
	if r.ID.Version() < withChunks {
		readChunk = readSample
	} else if options.Uncompressed {
		readChunk = readUncompressed
	}
	add := func(x series.Sample) bool { return s.Put(x, series.Block) == series.Appended }
	beforeLastChunk := 0
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		beforeLastChunk = s.Stored()
		if !readChunk(r, add) {
			r.Corruptf("Invalid chunk in a time series")
		}
	}

	// The options come last, so that the retention trims nothing during the load.
	s.SetOptions(options)
	s.SetUntrimmed(s.Stored() - beforeLastChunk)
	if r.Err() == nil {
		resumeRules(s, links, openBuckets)
	}
	value.FinishLoad(r, b, value.KindSeries, s.Ref)
}

// maxRefined is how many rules of a series have their open bucket recomputed from the samples on load. It bounds the
// work of loading.
const maxRefined = 64

func resumeRules(s series.Series, links []series.Link, openBuckets []series.Saved) {
	s.SetLinks(links)
	for i, saved := range openBuckets {
		rule := &s.Rules()[i]
		rule.Resume(saved)
		if i < maxRefined {
			rule.History(s).Refine(saved)
		}
	}
}

// readHead sets the source of s, and returns the options.
func readHead(r *rdb.ModuleReader, s series.Series) (o series.Options) {
	version := r.ID.Version()
	_ = r.String() // the key
	o.Retention = nonNegative(r)
	o.ChunkSize = int32(atMost(r, math.MaxInt32))
	o.Uncompressed = version < withOptions || r.Uint()&optionUncompressed != 0
	if version < withChunks { // these versions counted the chunk size in samples
		o.ChunkSize = min(o.ChunkSize, math.MaxInt32/SampleBytes) * SampleBytes
		return o
	}

	// The newest sample and the number of samples follow from the chunks.
	r.Uint()
	r.Double()
	r.Uint()
	if version >= withPolicy {
		o.Policy = series.Policy(atMost(r, uint64(series.KeepSum)))
	}
	if readBool(r) {
		s.SetSource(r.String())
	}
	if version >= withIgnore {
		o.IgnoreTime = nonNegative(r)
		o.IgnoreValue = r.Double()
	}
	return o
}

func readLabels(r *rdb.ModuleReader) (labels series.Labels) {
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		name := bytes.Clone(r.String()) // the next read reuses the buffer
		labels = labels.With(name, r.String())
	}
	return labels
}

// readRules returns the rules and their open buckets. It keeps only the last of several rules for one destination.
func readRules(r *rdb.ModuleReader) (links []series.Link, openBuckets []series.Saved) {
	places := map[string]int{}
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		l, bucket := readRule(r)
		if i, repeated := places[string(l.Key)]; repeated {
			links[i], openBuckets[i] = l, bucket
		} else {
			places[string(l.Key)] = len(links)
			links = append(links, l)
			openBuckets = append(openBuckets, bucket)
		}
	}
	return links, openBuckets
}

// The three readers of a chunk pass its samples to add. They return false if the chunk is damaged, or if add does.

// readSample is for the versions without chunks.
func readSample(r *rdb.ModuleReader, add func(series.Sample) bool) bool {
	return add(series.Sample{Time: r.Int(), Value: r.Double()})
}

func readUncompressed(r *rdb.ModuleReader, add func(series.Sample) bool) bool {
	r.Uint() // the first time
	n := r.Uint()
	r.Uint() // the size of the data
	data := r.String()
	for ; n > 0 && len(data) >= SampleBytes; n-- {
		if !add(SampleAt(data)) {
			return false
		}
		data = data[SampleBytes:]
	}
	return n == 0
}

func readCompressed(r *rdb.ModuleReader, add func(series.Sample) bool, wholeWords bool) bool {
	const encoderFields = 5 // fields of encoder state, which a reader skips
	var g chunk.Gorilla
	size := r.Uint()
	g.Count = r.Uint()
	g.Bits = r.Uint()
	g.First.Value = math.Float64frombits(r.Uint())
	g.First.Time = r.Int()
	for range encoderFields {
		r.Uint()
	}
	g.Data = r.String()
	if size != uint64(len(g.Data)) || wholeWords && size%wordBytes != 0 {
		return false
	}
	return g.Decode(add)
}

func readBool(r *rdb.ModuleReader) bool { return r.Uint() != 0 }

// nonNegative reads a number that fits an int64.
func nonNegative(r *rdb.ModuleReader) int64 { return atMost(r, math.MaxInt64) }

// atMost reads a number, and fails r if it exceeds limit.
func atMost(r *rdb.ModuleReader, limit uint64) int64 {
	n := r.Uint()
	if n > limit {
		r.Corruptf("Number %d out of range in a time series", n)
		return 0
	}
	return int64(n)
}
