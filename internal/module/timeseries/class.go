// Package timeseries is the data type of time series: its class, and the encoding that RedisTimeSeries
// gives it in RDB files. The structure is in ds/series.
package timeseries

import (
	"math"
	"math/bits"

	"sigrun/internal/ds/dict"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// Name is what TYPE answers.
const Name = "TSDB-TYPE"

// The versions of the encoding, by what they brought.
const (
	withOptions  = 1
	withChunks   = 2
	withPolicy   = 3
	withMean     = 4
	withAlign    = 6
	withoutReset = 7 // in the state of sum, count and last
	withIgnore   = 8
	withNaN      = 9
)

const optionUncompressed, optionCompressed = 1, 2

func init() {
	value.RegisterStructure(&value.Class{
		Name:       Name,
		Len:        func(o value.Object) int { return Of(o).Stored() },
		AppendRDB:  func(dst []byte, o value.Object, p *rdb.Packer) []byte { return newEncoder(o, true).appendAll(dst, p) },
		AppendDump: func(dst []byte, o value.Object, p *rdb.Packer) []byte { return newEncoder(o, false).appendAll(dst, p) },
		Digest:     digest,
		Freeze:     freeze,
		Tags:       tags,
		LinksKeys:  true, // a compaction rule names its source and its destination
	}, value.KindSeries, series.At)
	value.RegisterModuleLoader(Name, withNaN, load)
}

// Is reports whether o is a time series.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindSeries }

// Of is the series that o is.
func Of(o value.Object) series.Series { return series.At(o.Heap, o.Root()) }

// Tag is the hash under which the keyspace indexes the series with a label.
func Tag(name, value []byte) uint64 { return bits.RotateLeft64(dict.Hash(name), 1) ^ dict.Hash(value) }

func tags(o value.Object) (all []uint64) {
	for name, value := range Of(o).Labels().All {
		all = append(all, Tag(name, value))
	}
	return all
}

// digest covers what a copy has: everything but the key, the rules and the hidden samples.
func digest(d value.Digester, o value.Object) {
	s := Of(o)
	e := &encoder{view: s.View()}
	e.left = e.view.Len()
	for d.Part(encodeHead(s, nil, e.left, e.chunks(), false)); e.left > 0; {
		d.Part(e.appendNext(nil, nil))
	}
}

// nonNegative reads a number that fits an int64.
func nonNegative(r *rdb.ModuleReader) int64 { return atMost(r, math.MaxInt64) }

func atMost(r *rdb.ModuleReader, limit uint64) int64 {
	n := r.Uint()
	if n > limit {
		r.Corruptf("Number %d out of range in a time series", n)
		return 0
	}
	return int64(n)
}
