package policy

// Each list has full names, such as client|kill. The name of a command also stands for its subcommands.

// unsupported is what no session sends.
var unsupported = []struct{ commands, why string }{
	// RESET would make the connection the default user's, who may need no password. FT._FANOUT names a user too.
	{"auth hello reset quit ft._fanout", "would change the connection's login. Sign out instead"},
	{"monitor", "is not supported here. Use the Trace screen"},
	{
		"subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe",
		"is not supported here. Subscribe on the Queues screen",
	},
	{
		"sync psync replconf cluster|syncslots client|reply script|debug",
		"changes the protocol of the connection. Use sigrun cli",
	},
}

// stateful commands change only their own connection. The commands of a transaction are checked when they are queued.
const stateful = `multi exec discard watch unwatch select readonly readwrite asking
	client|setname client|setinfo client|no-touch client|capa client|tracking client|caching`

// looking commands change nothing, although they lack the flag readonly.
const looking = `ping echo time info role lastsave command history trace pubsub wait waitaof
	acl|cat acl|dryrun acl|genpass acl|getrole acl|getuser acl|list acl|roles acl|users acl|whoami
	client|getname client|id client|info client|list
	cluster|countkeysinslot cluster|getkeysinslot cluster|getslotmigrations cluster|info cluster|keyslot cluster|links
	cluster|myid cluster|myshardid cluster|nodes cluster|replicas cluster|shards cluster|slot-stats cluster|slots
	commandlog|get commandlog|len slowlog|get slowlog|len config|get config|info hotkeys|get module|list
	function|dump function|list function|stats script|exists script|show
	latency|doctor latency|graph latency|histogram latency|history latency|latest
	memory|doctor memory|malloc-stats memory|stats
	sentinel|ckquorum sentinel|get-master-addr-by-name sentinel|get-primary-addr-by-name sentinel|master
	sentinel|masters sentinel|myid sentinel|primaries sentinel|primary sentinel|replicas sentinel|sentinels
	sentinel|slaves
	ft._list ft.config|get`

// flaggedReadOnly commands have the readonly flag, but still need an unlocked session. A script can keep all clients
// waiting.
const flaggedReadOnly = `touch eval_ro evalsha_ro fcall_ro ft.config ft._idle`

// destructive commands must be confirmed by typing the node's name.
const destructive = `flushall flushdb swapdb trimslots shutdown debug failover replicaof slaveof client|pause
	function|flush function|restore script|flush ft.drop ft.dropindex
	cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslot cluster|flushslots cluster|forget
	cluster|replicate cluster|reset
	sentinel|failover sentinel|remove quorum|recover quorum|remove`
