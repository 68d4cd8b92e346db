// Package linearizability checks that a server with several event loops behaves as if it
// executed commands one at a time. Clients on different loops share a few keys. The
// test records when each call was sent and answered. Porcupine then searches for an
// order that explains all replies and places each call within its interval.
//
//	keys   SET, GET, INCRBY, DEL, SETNX, GETDEL, conditional writes under WATCH,
//	       and times to live of a few milliseconds, on one key each
//	crash  strings, lists, fields of a hash, MULTI and EXEC, and BLPOP, with
//	       appendfsync always and a server that is killed and started again in
//	       between: an unanswered call ran before the kill, or never
//	group  MSET, MGET, MULTI and EXEC, transfers under WATCH, RENAME and COPY
//	       among three keys
//	slow   the same, with pipelines, and with transactions and scripts that stop
//	       halfway for milliseconds: they leave their loops, and others are parked
//
// A key with a TTL may appear expired from its earliest possible deadline, and must
// appear expired from its latest. Once a client has seen it expired, it must stay gone
// on every loop. PTTL must fit the deadline to the millisecond, and never grow.
//
// Connections are spread over four loops from the start. Normally the server adds loops
// only when they raise throughput.
//
// -seeds sets the number of histories of each kind, and -seed the first seed.
// SIGRUN_TESTS=exhaustive runs 200, and 500 with crashes. A history that is not linearizable
// is written out as an HTML page. Three controls show that the checker works: histories
// with a known fault, a server that does not check WATCH, and one that lets clients in
// during a slow script.
package linearizability
