package command

// Reason is why a request waits. Its fields are all the differences between waits, apart from their form (see Wait).
// To add a reason, add a row below, and give the owner of the condition an event.Signal.
type Reason struct {
	Name string

	// Blocked counts the client in blocked_clients.
	Blocked bool
	// Parked is for a delay that Valkey's clients spend in its socket buffers, while its one thread is busy. So the
	// request runs even if its client leaves, and it gets the BUSY error when a script takes too long. The client
	// counts in sigrun_parked_clients.
	Parked bool
	// Ages counts the wait as one more time that a slow command has overtaken the request; see thread.Aging.
	Ages bool
	// Unblockable lets CLIENT UNBLOCK and a change of role end the wait. The wait needs a Timeout.Reply.
	Unblockable bool
	// ReplyOnly says that Wait.Then uses no data. It locks no partition, and runs even while writes are paused.
	ReplyOnly bool
	// Accepted says that the command has started work that goes on without the client. The call counts at once, and
	// the reply does not wait for the feed to be durable.
	Accepted bool
}

// The reasons for which a request starts again.
var (
	// ForPause is a state of the server that puts commands off. All commands wait during CLIENT PAUSE ALL, a final
	// save, DEBUG RELOAD or SCRIPT DEBUG SYNC. Writes wait during CLIENT PAUSE WRITE, a failover or the move of their
	// slot, while a cluster node has no lease, and while a quorum group lags. The request tries again when the state
	// changes.
	ForPause = define(Reason{Name: "Pause", Blocked: true})
	// ForSlowCommand is a partition that a slow command holds. If that command has stopped the world, every command
	// without the flag NoData waits. The wait ends with the slow command.
	ForSlowCommand = define(Reason{Name: "SlowCommand", Parked: true, Ages: true})
	// ForFairness holds back a command that may be slow (see Spec.Brief) while slow commands keep overtaking an older
	// request, until that request has run. It also holds back a search on a loop with 64 detached commands, until one
	// of them ends.
	ForFairness = define(Reason{Name: "Fairness", Parked: true})
	// ForEviction is a write with a memory budget, such as BF.RESERVE, that is too large for a full cache. The wait
	// ends when background eviction has made room.
	ForEviction = define(Reason{Name: "Eviction"})
	// ForScratch is a large SORT, SUNION, LCS, MIGRATE or the like, which queues for the temporary memory that other
	// commands hold. Valkey would run them one after the other, so the client must notice nothing but the delay.
	ForScratch = define(Reason{Name: "Scratch", Parked: true})
	// ForDisk is a request whose values are in the disk tier, until they have been read. It is also a write above
	// maxmemory, until the tier has made room. Valkey would have had the values in memory, so the client must notice
	// nothing but the delay.
	ForDisk = define(Reason{Name: "Disk", Parked: true})
	// ForMemory is a read with a memory budget, such as JSON.GET, which queues for the temporary memory that other
	// commands hold.
	ForMemory = define(Reason{Name: "Memory", Blocked: true, Unblockable: true})
	// ForResult is a read that needs the result of other work: a search during the backfill of its index, PREFIXES
	// during its scan, or a query that needs the answers of other cluster nodes.
	ForResult = define(Reason{Name: "Result", Blocked: true, Unblockable: true})
)

// The reasons for which a command continues with Wait.Then.
var (
	// ForRemote is a change that other servers must make too, as in MIGRATE, CLUSTER SETSLOT, and FT.CREATE in a
	// cluster. The wait ends with their answers.
	ForRemote = define(Reason{Name: "Remote", Blocked: true, Unblockable: true})
	// ForReplicas is WAIT or WAITAOF, until enough replicas have acknowledged the writes, or the AOF is synced.
	ForReplicas = define(Reason{Name: "Replicas", Blocked: true, Unblockable: true, ReplyOnly: true})
	// ForTask is work that another goroutine does for the command: SAVE, BGREWRITEAOF, the save of FLUSHALL, MEMORY
	// PURGE, or a change of a quorum group or a Sentinel.
	ForTask = define(Reason{Name: "Task", ReplyOnly: true, Accepted: true})
	// ForShutdown is SHUTDOWN, whose client gets a reply only if the shutdown fails or is aborted.
	ForShutdown = define(Reason{Name: "Shutdown", Blocked: true, ReplyOnly: true, Accepted: true})
)

// ForKeys is BLPOP, BZPOPMIN, XREAD BLOCK and the like. The writer that fills one of the keys runs the waiting command
// itself, before it unlocks the key, so that no other command can take the element in between.
var ForKeys = define(Reason{Name: "Keys", Blocked: true, Unblockable: true})

// Reasons is all rows, in the order above. It must not be changed.
var Reasons []*Reason

func define(r Reason) *Reason {
	Reasons = append(Reasons, &r)
	return &r
}
