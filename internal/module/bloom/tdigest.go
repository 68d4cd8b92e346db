package bloom

import (
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// encodeTDigest declares all centroids merged, because RedisBloom reads no others.
func encodeTDigest(e *encoder, s sketch.Sketch) {
	t := sketch.TDigest{Sketch: s}
	state, centroids := t.State(), t.Centroids()
	e.Double(float64(state.Compression))
	e.Double(state.Min)
	e.Double(state.Max)
	e.Int(state.Capacity())
	e.uints(uint64(len(centroids)), 0) // numbers of merged and unmerged centroids
	e.Int(state.Compressions)
	e.Double(state.Weight)
	e.Double(0) // total weight of the unmerged centroids

	for _, c := range centroids {
		e.Double(c.Mean)
	}
	for _, c := range centroids {
		e.Double(c.Weight)
	}
}

func decodeTDigest(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	s := sketch.TDigestState{Compression: int64(r.Double()), Min: r.Double(), Max: r.Double()}
	r.Uint() // the capacity follows from the compression
	merged, unmerged := r.Uint(), r.Uint()
	s.Compressions = r.Int()
	mergedWeight, unmergedWeight := r.Double(), r.Double()
	s.Weight = mergedWeight + unmergedWeight

	var centroids []sketch.Centroid
	for n := merged; n > 0 && r.Err() == nil; n-- {
		centroids = append(centroids, sketch.Centroid{Mean: r.Double()})
	}
	for i := range centroids {
		centroids[i].Weight = r.Double()
	}
	if merged == 0 && unmerged == 1 { // RedisBloom omits a single value, but it is also the minimum
		centroids = []sketch.Centroid{{Mean: s.Min, Weight: 1}}
	}
	t, err := sketch.RestoreTDigest(h, s, centroids)
	return t.Sketch, err
}
