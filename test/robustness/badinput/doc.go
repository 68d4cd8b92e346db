// Package badinput tests, as properties, what protects the server from its clients:
//
//   - Any number in any argument gets a reply. An error changes nothing, and whatever a
//     command accepts can be saved and loaded again (numbers_test.go).
//   - A user changes only the keys and databases that the rules allow (rights_test.go).
//   - So does a module command that names no key, and a client cannot send what is meant for
//     replicas (module_rights_test.go).
//   - A damaged value is refused, or every command works on it (damage_test.go).
//   - A request means the same however it is split (requests_test.go).
//   - A script stays within its sandbox, its memory and its reply (scripts_test.go).
//   - The commands of modules, and the languages in them, take any mutation (modules_test.go).
//   - A panic ends the process only if something has changed (panics_test.go).
//   - No index keeps a server from starting (indexes_test.go).
//
// The tests hold no list of bad input. They derive calls from the command table
// (calls_test.go) and from the globals of a script, so they cover a new command or
// library function by themselves. They run against Sigrun only; test/compat checks
// that the replies are Valkey's.
//
// Every run sends the same calls. -seed N chooses others. `make test-ci` sends only a sample of the
// variations of each command, and `make test-all` sends them all.
package badinput
