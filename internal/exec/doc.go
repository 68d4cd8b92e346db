// Package exec takes a command from the bytes of a connection to the bytes of its
// reply. It only sets the order of the stages. Each subject is a package below this
// one, and none of them knows the Worker.
//
// To follow a command, read three files:
//
//	tick.go     parse the input of all ready connections, a window at a time
//	request.go  admit one request, then notify and reply
//	execute.go  lock its partitions, call its handler, commit its effects
//
// # Waiting
//
// A loop never sleeps on behalf of one client. A request that cannot go on gets a *command.Wait, which names a reason
// and an event. Its session is held until the event fires, and the loop serves the others. A request can get a wait at
// four points, in this order:
//
//	admission         Pause, for a state of the server. SlowCommand, if a slow command stops the world or keeps a full
//	                  cache from evicting.
//	before the locks  Fairness, if the command may be slow and an older request has to come first.
//	the locks         SlowCommand, if a slow command holds one of its partitions.
//	its handler       Scratch, Memory or Eviction, if it needs much memory. Keys, Result, Remote, Replicas, Task or
//	                  Shutdown, if waiting is a part of what the command does.
//
// So GET and SET can wait only for Pause and SlowCommand. Inside a transaction or a script no command waits: EXEC and
// EVAL wait as a whole, at the first three points. docs/internals/architecture.md has the table of reasons, with their
// commands and what wakes them. wait.go is the worker's side, and package waits the protocol.
//
// # Slow commands
//
// A command that takes long leaves its loop to another worker: see handover.go, and the
// packages preempt and longread.
//
// The commands of a primary take another way, without admission and replies:
//
//	applier.go   apply a batch of the stream, and relay it to the feed
//	applyworker.go      run its commands, or those of an AOF (replay.go)
//	applypool.go      divide quick writes among several CPUs
//	slowgroup.go apply slow writes side by side
//
// To add something:
//
//	a reason to refuse a command   admission/order.go
//	a reason to wait               ../command/reasons.go
//	a kind of message to clients   messages/messages.go
//	a measurement                  measure/recorder.go
//	a limit on clients             limits
//	state of a connection          session/session.go
//
// A Worker executes for one loop and holds its worker lock of the keyspace during each turn.
// Whoever has locked all partitions holds all worker locks, and may therefore read or change
// any worker and any session. So may whoever observes (locking.Locks.Observe), except
// for the data, and for what a section uses (package turn).
package exec
