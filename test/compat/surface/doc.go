// Package surface generates the table of commands and options in docs/reference/command-support.md, and checks that the
// page is up to date. After a change to a row of the command table, run
//
//	go test ./test/compat/surface -update
//
// Each file in testdata lists what a server has, as one command per line with its keywords. The files *.recorded.txt
// come from the COMMAND DOCS of a real server, and SIGRUN_TESTS=all checks them. To record one again, delete it first.
// The others are written by hand, because no such server can be had for the tests.
package surface
