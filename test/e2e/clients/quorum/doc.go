// Package quorum tests that the client libraries for Go find the leader of a quorum group: as plain clients, through
// the Sentinel commands, and as clients of a cluster.
package quorum
