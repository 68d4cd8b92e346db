// Package migrate tests "sigrun migrate" between real processes, under writes. With SIGRUN_TESTS=all the source is a
// real Valkey, with or without modules. Otherwise another Sigrun takes its place, where that still proves something.
package migrate
