package stats

import "sync/atomic"

// Scripts holds the counts and memory use of Lua scripts and functions.
type Scripts struct {
	Cached        atomic.Int64 // scripts of EVAL
	CachedBytes   atomic.Int64
	Evicted       atomic.Int64 // scripts evicted since the statistics were last reset
	EvalBytes     atomic.Int64 // memory of the Lua state for EVAL
	Libraries     atomic.Int64
	LibraryBytes  atomic.Int64 // memory of the libraries' sources and compiled code
	Functions     atomic.Int64
	FunctionBytes atomic.Int64 // memory of the Lua state for functions
}
