// Package shards joins quorum groups into a cluster. It is the state machine that the leader of each group runs.
//
// Each group is one shard, and has a [Record] in its own log. A shard serves a slot only if that record says so. The
// first shard is the coordinator. Its record holds the original of the [Map], which plans moves and directs clients,
// but never permits serving. There is no vote between shards. Their leaders tell each other their [Status], which holds
// only committed facts, and each decision is one entry in one log.
//
// One move of slots is open at a time:
//
//  1. The coordinator opens the move in its map.
//  2. The source connects, and the target records Importing. It accepts each move only once.
//  3. The source serves on, and sends the keys and their later changes.
//  4. The source holds all commands on the slots, and sends the rest. The target commits Ready, and replies.
//  5. The source records Released, or else Cancelled. This decides the move.
//  6. The target sees Released, records Owned, and serves. It never gives up by itself once it is Ready.
//  7. The coordinator sees Owned or Cancelled, and closes the move. Only then does the source delete its keys.
//
// MemoryDB also records a transfer in the logs of both shards (Taleb et al., SIGMOD 2024), and the numbers of the moves
// follow the configurations of MIT's shardkv. docs/internals/shards.md has the failures and the reasons.
//
// A [Machine] does no input or output, and lives for one leadership of a leader. Package quorum/sharding drives it in a
// server, and test/sim/quorum in a simulation.
//
//	record.go    what a shard keeps in its log
//	map.go       what the coordinator decides
//	status.go    what shards tell each other
//	machine.go   steps, and what a shard learns from the others
//	source.go    the side that gives slots away
//	target.go    the side that receives them
//	coordinator.go      opening and closing moves, admitting shards
//	plan.go      the goals of the shards, and the next move
//	sizes.go     what the coordinator knows about bytes and room
//	placement.go which slots fit where
//	requests.go  an operator's commands
//	recovery.go  shards whose group has been recovered or replaced
package shards
