// Package memory owns the limits of a server's memory, and decides what happens at them. Other packages measure, ask,
// and carry out steps. docs/internals/memory.md explains the design.
//
//	sizes.go      the constants, and the sizes that follow from a limit
//	limiter.go    the measured memory of the process, against its limit
//	questions.go  what others ask about that
//	governor.go   who waits or is dropped while it is short
//	usage.go      one snapshot of the memory, and the questions that it answers
//	policy.go     a pure function from a snapshot and a caller to the next step
//	driver.go     the limit on data, and the loop that takes those steps
//
// All sizes are in bytes.
package memory
