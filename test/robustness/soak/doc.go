// Package soak runs a primary and a replica with a tier on disk for a long time, under overwrites, expiry and
// snapshots. It checks every reply against a model, compares the digests at the end, and prints what it has counted.
//
// The test runs only if SIGRUN_SOAK says for how long. Not even SIGRUN_TESTS=all starts it.
//
//	SIGRUN_SOAK=1h go test ./test/robustness/soak -v -count 1 -timeout 0
//
// These variables change its size:
//
//	SIGRUN_SOAK_DATA_MB    the data set; 7500 by default
//	SIGRUN_SOAK_MEMORY_MB  maxmemory of each server; 2048 by default
//	SIGRUN_SOAK_RATE       operations per second, at most; 15000 by default
//	SIGRUN_SOAK_SNAPSHOTS  how often to save, at most; 10 by default
//
// The files under TMPDIR take about 5.5 times the data set: two tiers of 1.25, the snapshot, its successor, and the
// file of the replica's sync.
package soak
