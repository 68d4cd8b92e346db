// Package exec takes a command from the bytes of a connection to the bytes of its reply.
//
// Each event loop has a worker, which runs the commands of the loop's clients. A worker holds its worker lock while it
// runs, and each command locks the keyspace partitions of its keys. Taking all worker locks stops the world. Workers
// are private to this package. The rest of the server has three ways in:
//
//   - A command handler gets a *command.Ctx. If keys are not enough, [SessionOf] gives it the client, [WorldOf] the
//     stopped world, and [EngineOf] the server's shared state.
//   - A service with goroutines of its own gets a [Background].
//   - Commands that were accepted elsewhere go through an [Applier] (from a primary) or a [Replayer] (from an AOF).
//
// # Writing a background service
//
// Give the service an Options struct with a *[Background], and whatever else it uses: *config.Store, clock.Clock,
// logs.Func, *state.State. Package server fills that in, in build.go, and stops the service in Server.closeParts. Wait
// for events (package base/event) or on a ticker, and then choose by what the service has to see:
//
//   - Some keys, or all keys over time: many short calls of [Background.Do], with a keyspace.FullCursor.
//   - All keys as of one instant, or sessions: [Background.StopTheWorld]. Clients wait meanwhile, as they do for KEYS.
//
// This counts the keys without an expiry in all databases, unless the server is loading them:
//
//	background.StopTheWorld(func(world *exec.World) {
//		if serverState.Any(state.Loading | state.FirstLoad) {
//			return
//		}
//		for _, db := range world.Tx.Keyspace().InUse() {
//			world.Tx.Select(db)
//			world.Tx.Database().Each(func(o value.Object) {
//				if !o.Rec.HasExpiry() {
//					permanent++
//				}
//			})
//		}
//	})
//
// To read values that may be in the disk tier, use EachValue in place of Each. To write, use [World.Run]. A test gets a
// Background from server.WithScratch. A new package needs a line in internal/testkit/lint/deps.txt.
//
// # The path of a request
//
// Three files set the order of the stages:
//
//	tick.go     parse the input of all ready connections, up to 64 requests (a window) at a time
//	request.go  admit one request, and afterwards notify and reply
//	execute.go  lock its partitions, call its handler, commit its effects
//
// The stages are in window.go, package admission, call.go, effects.go, messages.go, output.go and package measure.
// Transactions (multi.go), scripts (script.go) and blocked clients (blocking.go) call further handlers through call.go.
// The commands of a primary or an AOF skip admission and replies: see applyworker.go.
//
// # Why a request waits
//
// A loop does not sleep for one client. A request that cannot go on gets a *command.Wait, which names a reason
// and an event. The request holds no lock until the event fires, and the loop serves the other clients. A request can
// get a wait at five points, in this order:
//
//  1. Admission. Rate, if the client's user is above a rate (users.go). Pause, during CLIENT PAUSE, a failover,
//     a shutdown and the like. SlowCommand, if a slow command has stopped the world, or keeps a full cache from
//     evicting for a write. Disk, for a write above maxmemory while the disk tier makes room. Every EVAL waits for
//     memory like a write, but a write that cannot add data, such as DEL, does not. While memory is short
//     (memory.Governor): Memory, for any write while earlier ones wait for a disk, and Output, for any command of a
//     client that has unsent replies.
//  2. Before the locks. Fairness, if the command may use keys, may be slow, and an older request has to come first.
//     Only a command with the flag Fast or ConstantTime and few arguments is sure not to be slow.
//  3. At the locks. SlowCommand, if a slow command holds one of the partitions. Besides those of its own keys, a
//     write needs those of the clients that are blocked on its keys, and EXEC needs those of its watched keys. EXEC
//     stops the world if a queued command needs that, and then waits for every slow command. So does a script,
//     unless its keys are known beforehand and its loop has an idle interpreter (script_scope.go). So does a change
//     of subscriptions that meets a pinned channel (messages_pins.go).
//  4. With the locks. Disk, if the command needs a value that is in the disk tier. A write brings the value back
//     into memory, so above maxmemory it waits for room as well.
//  5. In the handler. Memory or Eviction, if the command needs much memory. Keys, Result, Shards, Remote,
//     Replicas, Task or Shutdown, if waiting is part of what the command does.
//
// So GET can wait for Rate, Pause, SlowCommand, Output and Disk, and SET also for Memory. Commands with the flag
// NoData, such as PING and INFO, wait only for Rate, Pause and Output. Not all commands without keys have that flag:
// WAIT does not. command/reasons.go says who waits for each reason, and what ends the wait. Package waits has the
// protocol.
//
// Inside a transaction or a script no command gets a wait: EXEC and EVAL wait as a whole, at the first four points. A
// handler that still has to block keeps its partitions, and becomes a slow command. That happens for a cold value whose
// key was not declared, as with SORT BY, and for MIGRATE in a transaction. It also happens to any request whose values
// are cold again after three waits for the disk (cold.go).
//
// Three delays are not waits. A client that has used its share of a tick continues in the next (tick.go). Long reads,
// such as searches, take turns on the CPUs (longread.go). And package netio reads only a few large requests at a time.
//
// # Why a reply waits
//
// After a command has run, its reply may still be held, even if the command has only read:
//
//   - With an AOF, until the file has all earlier writes of any client. Under appendfsync always they have to be synced
//     too. See durability.go.
//   - In a quorum group, until a majority has the earlier writes that may have changed the command's keys. The leader
//     also has to know that it still leads, which takes a round trip unless it has a lease. A command without
//     keys waits for all earlier writes, unless it only inspects this member. See durability_group.go.
//
// # Slow commands
//
// A command that runs for a few milliseconds is detached: it keeps its partitions, and a spare worker takes over its
// loop. See handover.go, which also lists who waits for a slow command.
//
// # Where to add things
//
//	a reason to refuse a command   admission/order.go
//	a reason to wait               ../command/reasons.go
//	a kind of message to clients   messages.go
//	a measurement                  measure/recorder.go
//	a limit on clients             limits.go
//	a limit on users               users.go
//	state of a connection          session/session.go
package exec
