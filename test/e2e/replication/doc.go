// Package replication tests replication, with two sorts of server.
//
// An instance runs inside the test process, on a simulated disk that a test can make fail. The race detector, the
// invariants and the check for leaked goroutines therefore cover both sides of a link.
//
// A member is a real process of Sigrun, Valkey or Redis. While clients write, the tests cut links, kill members and
// change their roles. Afterwards all must hold the same data, and none may have needed a full sync where a partial one
// was due. `make test-exhaustive` causes many faults in a random order. The flag -seed repeats
// the commands and that order, but not the timing.
package replication
