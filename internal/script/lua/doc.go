// Package lua runs untrusted Lua 5.1 scripts. It compiles chunks, lets them call the
// host's functions, and enforces limits. It knows nothing of servers, keys or replies.
//
// A chunk is parsed into a tree (package syntax) in which every name is already a slot, an upvalue or a global. The
// tree is compiled into Go closures (compile.go walks it, code_*.go has the closures): an expression becomes a
// func(*frame) Value, a statement a func(*frame) signal. There is no byte code, so what an operation needs (constants,
// slots, names for errors) is bound once. The call of a closure costs about as much as an instruction of C Lua, so
// speed comes from making fewer calls; see operand, formula, leaf and field. Package stdlib has the libraries.
//
// A Value takes two words, and numbers are never allocated. Each thread keeps the
// registers of all its active functions in one growing slice. Arguments are evaluated
// directly into their slots.
//
//	stack  | caller's slots | temporaries | callee's arguments and slots | ...
//	                                      ^ base                         ^ top
//
// Scripts rely on some incidental behaviour of C Lua, so it is preserved: the order of
// pairs (table.go places keys as Lua 5.1 does), the order of evaluation, number formatting, and error texts,
// including variable names.
//
// Each loop iteration and call counts as a tick. After a number of ticks, the host's
// Interrupt decides whether to continue. Its error ends the script, and pcall cannot
// catch it. Allocated bytes are counted too. When the count passes the limit, reachable
// memory is measured (measure.go). If that is also over the limit, the script gets the
// error "not enough memory", which it may catch. Nesting is limited as in C Lua. No
// script can cause a panic that escapes Run or PCall.
//
// A script that can change nothing older than itself may run in the objects of the script
// before it. recycle.go says why that is safe.
//
// A State belongs to one goroutine at a time. Several States may share a Chunk, and a memory limit (shared.go).
package lua
