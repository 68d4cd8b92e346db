//go:build race

package testkit

// Race reports whether tests and servers run under the race detector.
const Race = true
