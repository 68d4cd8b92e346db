// Package num parses and formats integers and floating-point numbers exactly as Valkey
// does. Which numbers a client may send, and how they are returned and stored, is part
// of the protocol. The math functions for scripts also give the same results as
// Valkey's.
//
// The formatting functions append to the caller's slice and retain nothing.
package num
