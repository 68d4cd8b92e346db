//go:build portable

package testkit

// Portable reports whether tests and servers use the driver of the net package.
const Portable = true
