// Package fleets tests replication between real processes of Sigrun, Valkey and Redis. While
// clients write, the tests cut links, kill servers and change roles. Afterwards all servers
// must hold the same data, and none may have needed a full sync where a partial one was due.
//
// `make test-all` runs each fault once. SIGRUN_FAULTS=all, which `make fleets` sets, runs many in
// a random order. The flag -seed repeats the commands and that order, but not the timing.
//
// The exported rig also serves test/e2e/replication, whose servers run inside the test process.
package fleets
