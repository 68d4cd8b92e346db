package stats

import "sync/atomic"

// Scripts is what there is of Lua: numbers, and bytes.
type Scripts struct {
	Cached        atomic.Int64 // scripts of EVAL
	CachedBytes   atomic.Int64
	Evicted       atomic.Int64 // since the counts were last reset
	EvalBytes     atomic.Int64 // of the state of EVAL
	Libraries     atomic.Int64
	LibraryBytes  atomic.Int64 // their sources and compiled code
	Functions     atomic.Int64
	FunctionBytes atomic.Int64 // of the state of functions
}
