// Package config owns a server's settings: their names, their valid values, their
// sources, and how they are written back.
//
// Each setting is a row in a table (rows_*.go), with its name, alias, kind of value,
// default and flags. A module adds its rows with [Define]. The rows drive everything else:
//
//	Load     config file, standard input and command line → Store
//	Get      CONFIG GET
//	Set      CONFIG SET: all of the given settings or none
//	Rewrite  CONFIG REWRITE: updates the file and keeps its layout
//
// A kind (kind.go and kind_*.go) handles three forms of a value: the user's input, the
// reply of CONFIG GET, and the line in a rewritten file. These forms and all error
// texts match Valkey's.
//
// # Reading and writing
//
// Every loop reads the Store for every command, so a read is one atomic load from a
// slot indexed by the setting's ID. Writers share one lock. A writer parses all its
// values, publishes them, and then runs the hooks. If a hook refuses, the writer
// restores the old values and runs the hooks again. Published values are immutable; a
// setting with several numbers is replaced as a whole.
//
// A reader may see one setting changed and another not yet. To get a consistent pair,
// copy both in a hook.
package config
