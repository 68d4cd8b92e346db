// Package quorum tests quorum groups of real servers on one machine: what clients and operators see, one feature at a
// time. test/robustness/quorum strikes them at random, and test/sim/quorum simulates the protocol.
package quorum
