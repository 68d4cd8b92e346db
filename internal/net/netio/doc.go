// Package netio owns the connections: listeners, event loops, and input and output
// buffers. It deals in bytes and turns, not commands.
//
// A [Server] has a few loops. Each [Conn] lives on one [Loop], and a loop calls
// its [Handler] from one goroutine at a time, so that neither needs locks. There
// are two drivers behind the same contract:
//
//   - epoll (Linux): a loop is a goroutine locked to its thread, which reads all
//     ready sockets, hands them to the handler as one batch, and then writes once
//     per connection;
//   - net (any system): a loop is a mutex. Every connection has a goroutine that
//     reads and enters the loop, and one that writes. It carries whatever is a
//     net.Conn: in-memory pipes, sockets of systems without epoll, TLS over those.
//
// The net driver alone would be simpler. But without pipelining, a goroutine per connection
// takes about a fifth more CPU time for each command.
//
// A server with the epoll driver has loops of both kinds: first the epoll loops,
// then Options.NetLoops of the other kind for [Server.Attach] and [Server.Serve].
//
// # A turn
//
//	inbox → read all ready sockets → Tick → write → Backlog, Drained → Closed → Cron
//
// Input is packed densely into the loop's arena:
//
//	arena  |conn 7: "PING\r\n"|conn 3: "GET k\r\nSET"|conn 9: …|      room       |
//
// When a turn ends, bytes that the handler has not consumed move to the connection's
// carry buffer. These are a partial command, or the commands of a blocked client. Later
// input is appended there, unless it is cheaper to move them back into the arena, in front
// of that input. A connection without such bytes has no input buffer. A
// handler that expects a large argument calls [Conn.Want]. The kernel then fills the
// carry buffer directly, and the handler is not called until it is full. After
// [Conn.Expect] that buffer is a block that a key can take over.
//
// Output goes into another arena, [Loop.Out]. The handler appends to it and assigns
// each range to a connection with [Loop.Queue]. Output is copied to the connection's
// own queue if the socket does not accept it at once, if it is held back, or if
// [Conn.Write] got it out of arena order:
//
//	queue  |sent|unsent ………………|held by barrier 7 …|held by barrier 9 …|
//
// Many connections may have the same large output: their queues then hold one
// [bigbuf.Shared] copy of it.
//
// # Protocols
//
// Each of these is explained at the head of its file or package:
//
//	barrier.go, holds.go   output that waits until a write is safe
//	buffers_linux.go       the kernel's buffers, where they count as the server's memory
//	unix_linux.go          the same for Unix sockets, whose buffers cannot be dropped
//	handover.go            a slow Tick gives its loop to another goroutine
//	inbox.go               messages from other goroutines, and waking a loop
//	move_linux.go          connections move between loops, when package balance says so
//	forward_linux.go       loops that only copy bytes between two connections
//	package readlimit         permits for large requests
//	package handshake      limits on TLS handshakes
//
// # Diverting and adopting
//
// [ListenOptions.Divert] takes accepted connections away before the server has read from them.
// [Server.Adopt] is the way back, and the way in for a client that another server relays. A
// preamble then names the client's [Origin].
//
// # Closing
//
// Input to a closed socket resets the connection, and a reset destroys the output that is still on
// its way. So [Conn.CloseAfterFlush] closes only the sending side at first. The socket lingers and
// discards input until the peer closes it too, falls silent, or has taken 10 s.
//
// # TLS
//
// The handshake runs on its own goroutine, with Go's network poller, before the
// connection joins a loop. Only a few handshakes compute at once (package handshake), so a
// burst of new clients does not delay existing ones. Afterwards the epoll driver gives
// the tls.Conn buffers in place of its socket (tls_linux.go). The loop still reads and
// writes the socket itself, once per turn, decrypting into the arena and encrypting out
// of it. Output is counted, held back and dropped as plaintext. It is encrypted in
// batches of 60 KB, or of 240 KB if the socket has room for them.
//
// # Invariants
//
//  1. Bytes leave a connection in the order in which the handler queued them.
//  2. Held output, and all output behind it, leaves only after its barrier has been
//     released. A promise also leaves only while the lease of its term holds.
//  3. Views (Conn.In, Loop.Out) are valid only until the turn ends.
//  4. Closed is called exactly once for each connection for which Open was called,
//     and nothing is called for it afterwards.
//  5. A connection is touched only by the goroutine that runs its loop. While it
//     moves nobody touches it: the old loop has let go of it before the new loop
//     can see it.
//  6. A loop that may sleep is woken: it announces its sleep before it looks into
//     its inbox a last time, and a poster looks for the announcement after posting.
//  7. Output passes only if the connection's generation is still the server's, read after the
//     guard has answered and after the released position. Whoever sees an effect of what
//     followed a Revoke therefore sees the Revoke too.
package netio
