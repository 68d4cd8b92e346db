// Package smoke answers the question "does Sigrun work on this machine?". It takes the program through each set-up and
// each tool once, with data of every type, and plays the recorded replies of the core's commands.
//
// `make test` runs this package, so it has to stay cheap. A test belongs here only if it reaches much code in little
// time. Corner cases and faults belong in test/e2e and test/robustness.
package smoke
