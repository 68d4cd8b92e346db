// Package exec takes a command from the bytes of a connection to the bytes of its
// reply. It only sets the order of the stages. Each subject is a package below this
// one, and none of them knows the Worker.
//
// To follow a command, read three files:
//
//	tick.go     parse the input of all ready connections, a window at a time
//	request.go  admit one request, then notify and reply
//	execute.go  lock its shards, call its handler, commit its effects
//
// A command that takes long leaves its loop to another worker: see handover.go, and the
// packages preempt, parking and longread.
//
// The commands of a primary take another way, without admission and replies:
//
//	applier.go   apply a batch of the stream, and relay it to the feed
//	applylane.go run its commands
//	crew.go      divide it among several CPUs
//
// To add something:
//
//	a reason to refuse a command   admission/order.go
//	a kind of message to clients   messages/messages.go
//	a measurement                  measure/recorder.go
//	a limit on clients             limits
//	state of a connection          session/session.go
//
// A Worker executes for one loop and holds its gate of the keyspace during each turn.
// Whoever has locked all shards holds all gates, and may therefore read or change
// any worker and any session. So may whoever observes (keyspace.Locks.Observe), except
// for the data, and for what a section uses (package turn).
package exec
