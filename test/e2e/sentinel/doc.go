// Package sentinel tests Sentinel with real processes. With SIGRUN_TESTS=all, Valkey and Redis take part on both sides.
//
// The tests of every run put no bound on time. `make test-exhaustive` adds those that do: it gives
// each machine a network namespace, and kills, pauses and cuts off the primary.
package sentinel
