// Package timeseries is the data type of time series: its class, and the encoding that RedisTimeSeries gives it in RDB
// files. Package series has the structure, and package tscmd the commands.
//
// An encoded series has these parts:
//
//	head     the key, the options, the newest sample, the number of samples, the key of the source
//	labels   their number, then each name and value
//	rules    their number, then each with its destination and its open bucket
//	chunks   their number, then each as a [chunk.Gorilla], or as plain samples
package timeseries

import (
	"math/bits"

	"sigrun/internal/ds/dict"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// Name is what TYPE answers.
const Name = "TSDB-TYPE"

// The versions of the encoding, named after what each has changed.
const (
	withOptions  = 1
	withChunks   = 2
	withPolicy   = 3
	withMean     = 4
	withAlign    = 6
	withoutReset = 7 // dropped a flag from the state of sum, count and last
	withIgnore   = 8
	withNaN      = 9
)

// The bits of the options in the head.
const (
	optionUncompressed = 1
	optionCompressed   = 2
)

func init() {
	value.RegisterStructure(&value.Class{
		Name:       Name,
		Len:        func(o value.Object) int { return Of(o).Stored() },
		AppendRDB:  appendRDB,
		AppendDump: appendDump,
		Digest:     digest,
		Freeze:     freeze,
		Tags:       tags,
		LinksKeys:  true, // a compaction rule names its source and its destination
	}, value.KindSeries, series.At)
	value.RegisterModuleLoader(Name, withNaN, load)
}

// Is reports whether o is a time series.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindSeries }

// Of returns the series stored in o.
func Of(o value.Object) series.Series { return series.At(o.Heap, o.Root()) }

// Tag is the hash under which the keyspace indexes the series that have a label. The rotation tells a=b from b=a.
func Tag(name, value []byte) uint64 { return bits.RotateLeft64(dict.Hash(name), 1) ^ dict.Hash(value) }

func tags(o value.Object) (all []uint64) {
	for name, value := range Of(o).Labels().All {
		all = append(all, Tag(name, value))
	}
	return all
}

func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	return newEncoder(Of(o), o.Rec.Key(), withLinks).appendAll(dst, p)
}

func appendDump(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	return newEncoder(Of(o), o.Rec.Key(), withoutLinks).appendAll(dst, p)
}

// digest hashes the parts of a series that every copy shares: everything but the key, the rules and the samples outside
// the retention.
func digest(d value.Digester, o value.Object) {
	s := Of(o)
	e := &encoder{view: s.View()}
	e.left = e.view.Len()
	d.Part(e.encodeHead(s, nil, withoutLinks))
	for e.left > 0 {
		d.Part(e.appendNext(nil, nil))
	}
}
