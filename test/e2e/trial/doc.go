// Package trial tests that Sigrun can run on another server's files, and leaves files on which that server starts
// again.
package trial
