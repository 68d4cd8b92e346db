package command

// Reason says why a request waits, and how the server treats the request meanwhile. Wait says how it resumes. To add a
// reason, define it below, and give the owner of the awaited condition an event.Signal.
type Reason struct {
	Name string

	// Blocked counts the client in blocked_clients.
	Blocked bool
	// Parked marks a wait that must look like plain latency: in Valkey, the request would sit in the socket buffer
	// while the main thread is busy. So the request runs even if its client disconnects, and it gets the BUSY error
	// when a script takes too long. The client counts in sigrun_parked_clients.
	Parked bool
	// Ages makes each such wait raise the request's priority, so that slow commands cannot starve it; see thread.Aging.
	Ages bool
	// Unblockable lets CLIENT UNBLOCK and a change of role end the wait. The wait needs a Timeout.Reply.
	Unblockable bool
	// ReplyOnly says that Wait.Then uses no data. It locks no partition, and runs even while writes are paused.
	ReplyOnly bool
	// Accepted says that the command has started work that continues without the client. The call is counted in the
	// statistics at once, and the reply does not wait for the feed to be durable.
	Accepted bool
}

// The reasons for waits after which the request restarts from the beginning.
var (
	// ForPause waits for the server to end a pause. All commands wait during CLIENT PAUSE ALL, a final save, DEBUG
	// RELOAD or SCRIPT DEBUG SYNC. Writes wait during CLIENT PAUSE WRITE, a failover or the migration of their slot,
	// and while a cluster node has no lease. An EVAL, or a write without keys, waits for the migration of any slot.
	// Reads wait too if they may have to be redirected and the target is not known yet: in a failover, an election, or
	// at the end of a slot's move. The request retries when the pause may have ended.
	ForPause = define(Reason{Name: "Pause", Blocked: true})
	// ForSlowCommand waits for the end of a slow command that holds a needed partition. If that command has stopped the
	// world, every command without the flag NoData waits.
	ForSlowCommand = define(Reason{Name: "SlowCommand", Parked: true, Ages: true})
	// ForFairness holds back a command that may be slow (see Spec.Brief) while slow commands keep overtaking an older
	// request, until that request has run. It also holds back a search or SCAN on a loop with 64 detached commands,
	// until one of them ends.
	ForFairness = define(Reason{Name: "Fairness", Parked: true})
	// ForEviction waits for background eviction to free memory. It applies to a write with a memory budget, such as
	// BF.RESERVE, that does not fit into a full cache.
	ForEviction = define(Reason{Name: "Eviction"})
	// ForDisk waits for a request's values to be read from the disk tier. If memory use is well above maxmemory, a
	// write also waits here until the tier has freed some. Valkey would have had the values in memory, so the client
	// must notice nothing but the delay.
	ForDisk = define(Reason{Name: "Disk", Parked: true})
	// ForMemory makes a large SORT, SUNION, MIGRATE, JSON.GET or similar command queue for the temporary memory that
	// other commands hold. Valkey would run them one after the other, so the client must notice nothing but the delay.
	// All writes wait for this reason too while memory is short because earlier writes are waiting for a disk, and
	// while a quorum group lags. So does a write that would copy many values which a snapshot has yet to save.
	ForMemory = define(Reason{Name: "Memory", Parked: true})
	// ForOutput holds back any command of a client that has unsent replies while memory is short, until the replies
	// have left or the shortage ends. The client's input is still read, since it may send a whole pipeline first.
	ForOutput = define(Reason{Name: "Output"})
	// ForRate holds back any command of a user who is above user-max-commands-per-second or user-max-bytes-per-second,
	// until it is the connection's turn. Administrative commands never wait for it.
	ForRate = define(Reason{Name: "Rate", Parked: true})
	// ForResult makes a read wait for the result of other work: a search for the backfill of its index, PREFIXES for
	// its scan, or a query for the replies of other cluster nodes.
	ForResult = define(Reason{Name: "Result", Blocked: true, Unblockable: true})
	// ForShards makes EXEC wait for the other shards' parts of its queries. Only EXEC itself can end its transaction,
	// so nothing but the answers or cluster-node-timeout ends this wait.
	ForShards = define(Reason{Name: "Shards", Blocked: true})
)

// The reasons for which a command continues with Wait.Then.
var (
	// ForRemote waits for the replies of other servers that must also apply a change, as in MIGRATE, CLUSTER SETSLOT,
	// and FT.CREATE in a cluster.
	ForRemote = define(Reason{Name: "Remote", Blocked: true, Unblockable: true})
	// ForReplicas blocks WAIT or WAITAOF until enough replicas have acknowledged the writes, or the AOF is synced.
	ForReplicas = define(Reason{Name: "Replicas", Blocked: true, Unblockable: true, ReplyOnly: true})
	// ForTask waits for work that another goroutine does for the command: SAVE, BGREWRITEAOF, the save after FLUSHALL,
	// MEMORY PURGE, or a change to a quorum group or a Sentinel. The work may itself have to wait: a save does so for
	// slow commands and for a running AOF rewrite.
	ForTask = define(Reason{Name: "Task", ReplyOnly: true, Accepted: true})
	// ForShutdown blocks the client of SHUTDOWN, which gets a reply only if the shutdown fails or is aborted.
	ForShutdown = define(Reason{Name: "Shutdown", Blocked: true, ReplyOnly: true, Accepted: true})
)

// ForKeys blocks BLPOP, BZPOPMIN, XREAD BLOCK and similar commands until a key has data. The writer that fills the key
// runs the waiting command itself, before it unlocks the key, so that no other command can take the element in between.
// The wait also ends at its timeout, or with an error if the key's slot moves or the ACL rules now deny the command.
var ForKeys = define(Reason{Name: "Keys", Blocked: true, Unblockable: true})

// Reasons lists every Reason, in order of definition. It must not be changed.
var Reasons []*Reason

func define(r Reason) *Reason {
	Reasons = append(Reasons, &r)
	return &r
}
