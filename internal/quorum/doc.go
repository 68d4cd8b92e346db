// Package quorum is one member of a quorum group, as a state machine around etcd's Raft library.
//
// A group must keep every write that it has acknowledged, as long as a majority of its members survives. The usual way
// to use Raft is to commit each command first, and then run it on every member. That needs commands that give the same
// result everywhere, in one order. Ours read the clock, make random choices, and run on several loops at once.
//
// So the leader runs commands first, as a single server does, and replicates their effects afterwards. Replies wait
// until the effects are committed (leadership.go). Followers apply committed effects only. The price is that a leader's
// memory is ahead of the log, and may have to be reloaded when the leader is deposed (data.go). Reads add no entry
// while the leader has a lease (lease.go). docs/internals/quorum.md describes the design across all packages.
//
// A [Node] reads its log, but it writes no file, opens no socket, reads no clock and takes no lock. A driver reports
// events to it, and carries out the actions that it returns. Package quorum/member does that in a server, and
// test/sim/quorum in a simulation. A step is [Node.At], any number of events, and [Node.Actions].
//
// Each part of a node has its own file:
//
//	consensus   the library's RawNode, and what it has committed
//	disk        the queue of writes to the log
//	election    when a follower stands for election
//	leadership  one term as the leader: proposals, the lease, the followers' progress
//	pacing      the leader's appends that can wait a moment
//	changes     the leader's changes of the metadata: members, shared settings
//	levels      the format level, and keeping out releases that are too old
//	clocks      the leader's view of the wall clocks, by which keys expire
//	handover    the planned end of a leadership
//	data        which job the keyspace does next: load, apply, lead or step down
//	rescue      saving the last copy of the data, after the folders were removed
//	snapshots   taking, sending and installing them
//	compaction  dropping the log behind a snapshot
//	discovery   probing the other addresses, and explaining what is wrong with them
//	recoverer   asking all members before a recovery or after an absence, and yielding to a recovered group
//	repairs     what a member does about bad files
//	forks       members that have committed different writes, after one has come back from an old copy
//	founding    the first snapshot of a new group
//
// An offset counts the bytes of effects since the group was created. An index counts the entries of the log. A unit is
// a run of effects that must be applied atomically, such as a transaction.
package quorum
