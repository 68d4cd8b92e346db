package timeseries

import (
	"bytes"
	"encoding/binary"
	"math"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

func load(r *rdb.ModuleReader, b value.Builder) {
	s := series.New(b.Heap(), series.Options{}, nil)
	options := readHead(r, s) // set last, so that nothing is trimmed while loading
	readLists(r, s)
	add := func(x series.Sample) bool { return s.Put(x, series.Block) == series.Appended }
	read := readCompressed
	if r.ID.Version() < withChunks {
		read = readSample
	} else if options.Uncompressed {
		read = readUncompressed
	}
	beforeLastChunk := 0
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		beforeLastChunk = s.Stored()
		if !read(r, add) {
			r.Corruptf("Invalid chunk in a time series")
		}
	}
	if r.Err() == nil {
		s.SetOptions(options)
		s.SetUntrimmed(s.Stored() - beforeLastChunk)
	}
	value.FinishLoad(r, b, value.KindSeries, s.Ref)
}

func readHead(r *rdb.ModuleReader, s series.Series) series.Options {
	version := r.ID.Version()
	_ = r.String() // the key
	o := series.Options{Retention: nonNegative(r), ChunkSize: int32(atMost(r, math.MaxInt32))}
	o.Uncompressed = version < withOptions || r.Uint()&optionUncompressed != 0
	if version < withChunks {
		o.ChunkSize = min(o.ChunkSize, math.MaxInt32/sampleBytes) * sampleBytes
	} else {
		_, _, _ = r.Uint(), r.Double(), r.Uint() // the last sample and the count follow from the chunks
		if version >= withPolicy {
			o.Policy = series.Policy(atMost(r, uint64(series.KeepSum)))
		}
		if r.Uint() != 0 {
			s.SetSource(r.String())
		}
	}
	if version >= withIgnore {
		o.IgnoreTime, o.IgnoreValue = nonNegative(r), r.Double()
	}
	return o
}

// readLists reads the labels and the rules. Of several rules for one destination, the last counts.
func readLists(r *rdb.ModuleReader, s series.Series) {
	var labels series.Labels
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		labels = labels.With(bytes.Clone(r.String()), r.String())
	}
	s.SetLabels(labels)
	var links []series.Link
	places := map[string]int{}
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		l := readRule(r)
		if i, ok := places[string(l.Key)]; ok {
			links[i] = l
		} else {
			places[string(l.Key)] = len(links)
			links = append(links, l)
		}
	}
	s.SetLinks(links)
}

func readSample(r *rdb.ModuleReader, add func(series.Sample) bool) bool {
	return add(series.Sample{Time: r.Int(), Value: r.Double()})
}

func readUncompressed(r *rdb.ModuleReader, add func(series.Sample) bool) bool {
	_, n, _, data := r.Uint(), r.Uint(), r.Uint(), r.String()
	for ; n > 0 && len(data) >= sampleBytes; n, data = n-1, data[sampleBytes:] {
		t, v := binary.LittleEndian.Uint64(data), binary.LittleEndian.Uint64(data[8:])
		if !add(series.Sample{Time: int64(t), Value: math.Float64frombits(v)}) {
			return false
		}
	}
	return n == 0
}

func readCompressed(r *rdb.ModuleReader, add func(series.Sample) bool) bool {
	var g chunk.Gorilla
	_, g.Count, g.Bits, g.First.Value, g.First.Time = r.Uint(), r.Uint(), r.Uint(), math.Float64frombits(r.Uint()), r.Int()
	for range 5 { // the state of the encoder
		r.Uint()
	}
	g.Data = r.String()
	return g.Decode(add)
}
