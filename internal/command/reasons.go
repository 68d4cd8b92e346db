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
	// ForPause is any state of the server that puts commands off: CLIENT PAUSE, a shutdown, a failover, a slot that
	// moves, the Lua debugger.
	ForPause = define(Reason{Name: "Pause", Blocked: true})
	// ForSlowCommand is a partition that a slow command holds.
	ForSlowCommand = define(Reason{Name: "SlowCommand", Parked: true, Ages: true})
	// ForFairness keeps a command that may be slow behind an older request, or behind too many long reads.
	ForFairness = define(Reason{Name: "Fairness", Parked: true})
	// ForEviction is a large write for which a cache makes room first.
	ForEviction = define(Reason{Name: "Eviction"})
	// ForScratch is a core command that needs the scratch memory which other commands hold. Valkey would run them one
	// after the other, so the client must notice nothing but the delay.
	ForScratch = define(Reason{Name: "Scratch", Parked: true})
	// ForDisk is a request whose values are in the tier, or a write for which the tier has yet to make room. Valkey
	// would have had them in memory, so the client must notice nothing but the delay.
	ForDisk = define(Reason{Name: "Disk", Parked: true})
	// ForMemory is a read with a budget that needs the scratch memory which other commands hold.
	ForMemory = define(Reason{Name: "Memory", Blocked: true, Unblockable: true})
	// ForResult is a read that needs the result of other work: a backfill, a walk over all keys, other nodes' answers.
	ForResult = define(Reason{Name: "Result", Blocked: true, Unblockable: true})
)

// The reasons for which a command continues with Wait.Then.
var (
	// ForRemote is a change that other servers must make too, as in MIGRATE and CLUSTER SETSLOT.
	ForRemote = define(Reason{Name: "Remote", Blocked: true, Unblockable: true})
	// ForReplicas is the acknowledgements of WAIT and WAITAOF.
	ForReplicas = define(Reason{Name: "Replicas", Blocked: true, Unblockable: true, ReplyOnly: true})
	// ForTask is work that another goroutine does for the command, as in SAVE.
	ForTask = define(Reason{Name: "Task", ReplyOnly: true, Accepted: true})
	// ForShutdown is the task of SHUTDOWN, whose client Valkey counts as blocked.
	ForShutdown = define(Reason{Name: "Shutdown", Blocked: true, ReplyOnly: true, Accepted: true})
)

// ForKeys is the reason of BLPOP and the like, which a writer serves.
var ForKeys = define(Reason{Name: "Keys", Blocked: true, Unblockable: true})

// Reasons is all rows, in the order above. It must not be changed.
var Reasons []*Reason

func define(r Reason) *Reason {
	Reasons = append(Reasons, &r)
	return &r
}
