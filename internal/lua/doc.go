// Package lua is a Lua 5.1 machine for scripts that users of a database send: it compiles chunks, runs them against
// functions of its host, and holds them to limits. It knows no server, key or reply.
//
// A chunk is parsed into a tree (package syntax) in which every name is already a slot, an upvalue or a global. The tree
// is compiled into Go closures (compile.go and gen_*.go): an expression becomes a func(*frame) Value, a statement a
// func(*frame) signal. There is no byte code, so what an operation needs (constants, slots, names for errors) is bound once.
//
// Values are two words, see Value. A number is not allocated. Registers of all active functions lie in one slice per thread,
// which grows; arguments are evaluated into their place.
//
//	stack  | caller's slots | temporaries | callee's arguments and slots | ...
//	                                      ^ base                         ^ top
//
// What C Lua promises by accident and scripts rely on is kept: the order of pairs (table.go places keys as Lua 5.1 does),
// the format of numbers, and the texts of errors with names of variables.
//
// Limits. Each loop and call is a tick; after some of them the host's Interrupt is asked whether to go on, and its error
// ends the script, whatever pcall it is in. Bytes are counted as they are allocated; when the count passes the limit,
// what is reachable is measured (memory.go), and if that is too much the script gets the error "not enough memory", which it
// may catch. Nesting is limited as in C Lua. Nothing that a script does panics past Run or PCall.
//
// A State belongs to one goroutine at a time.
package lua
