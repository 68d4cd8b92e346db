package bloom

import (
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

func encodeCountMin(e *encoder, s sketch.Sketch) {
	state := sketch.CountMin{Sketch: s}.State()
	e.uints(state.Width, state.Depth, state.Total)
	e.array(nil, s.Array(0))
}

func decodeGrid(r *rdb.ModuleReader) sketch.Grid {
	return sketch.Grid{Width: r.Uint(), Depth: r.Uint()}
}

func decodeCountMin(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	s := sketch.CountMinState{Grid: decodeGrid(r), Total: r.Uint()}
	cells := r.String()
	c, err := sketch.NewCountMin(h, s, quotaFor(cells))
	if err != nil {
		return sketch.Sketch{}, err
	}
	return c.Sketch, fillLast(r, c.Sketch, cells)
}
