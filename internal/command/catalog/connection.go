package catalog

// connectionRows are the rows of the group connection.
var connectionRows = rows{
	{
		Name: "auth", Arity: -2, Since: "1.0.0",
		Flags: noScript | loading | stale | fast | noAuth | sentinel | allowBusy | noData, Categories: catConnection,
		Summary:    "Logs the connection in.",
		Complexity: "O(N) for N passwords of the user",
		History:    history{{"6.0.0", "user name before the password"}},
		Syntax:     "[username {since 6.0.0}] password",
	},
	{
		Name: "client", Arity: -2, Since: "2.4.0",
		Flags:      sentinel,
		Summary:    "Groups the subcommands for client connections.",
		Complexity: "Depends on the subcommand",
		Sub: rows{
			{
				Name: "client|caching", Arity: 3, Since: "6.0.0",
				Flags: noScript | loading | stale | sentinel | allowBusy, Categories: catConnection,
				Summary:    "Chooses whether the keys of the next command are tracked.",
				Complexity: "O(1)",
				Syntax:     "mode:(YES | NO)",
			},
			{
				Name: "client|capa", Arity: -3, Since: "8.0.0",
				Flags: noScript | loading | stale | allowBusy | noData, Categories: catConnection,
				Summary:    "Declares this client's capabilities.",
				Complexity: "O(1)",
				Syntax:     "capability ...",
			},
			{
				Name: "client|getname", Arity: 2, Since: "2.6.9",
				Flags: noScript | loading | stale | sentinel | allowBusy | noData, Categories: catConnection,
				Summary:    "Returns the name of this connection.",
				Complexity: "O(1)",
			},
			{
				Name: "client|getredir", Arity: 2, Since: "6.0.0",
				Flags: noScript | loading | stale | sentinel | allowBusy | noData, Categories: catConnection,
				Summary:    "Returns the ID of the client that receives this connection's invalidation messages.",
				Complexity: "O(1)",
			},
			{
				Name: "client|help", Arity: 2, Since: "5.0.0",
				Flags: loading | stale | sentinel, Categories: catConnection,
				Summary:    "Shows help for CLIENT.",
				Complexity: "O(1)",
			},
			{
				Name: "client|id", Arity: 2, Since: "5.0.0",
				Flags: noScript | loading | stale | sentinel | allowBusy | noData, Categories: catConnection,
				Summary:    "Returns this connection's ID.",
				Complexity: "O(1)",
			},
			{
				Name: "client|import-source", Arity: 3, Since: "8.1.0",
				Flags: noScript | loading | stale, Categories: catConnection,
				Summary:    "Marks this client as the data source for a server in import mode.",
				Complexity: "O(1)",
				Syntax:     "enabled:(ON | OFF)",
			},
			{
				Name: "client|info", Arity: 2, Since: "6.2.0",
				Flags: noScript | loading | stale | sentinel | noData, Categories: catConnection,
				Tips:       tips("nondeterministic_output"),
				Summary:    "Describes this connection.",
				Complexity: "O(1)",
			},
			{
				Name: "client|kill", Arity: -3, Since: "2.4.0",
				Flags:      admin | noScript | loading | stale | sentinel | allPartitions | noData,
				Categories: catConnection,
				Summary:    "Closes the connections that match a filter.",
				Complexity: "O(N) for N connections",
				History: history{
					{"2.8.12", "filters by name and value"},
					{"2.8.12", "ID"},
					{"3.2.0", "TYPE master"},
					{"5.0.0", "TYPE replica, as an alias of slave"},
					{"6.2.0", "LADDR"},
					{"8.0.0", "MAXAGE"},
					{"8.0.0", "TYPE primary, as an alias of master"},
					{"8.1.0", "several IDs in the ID filter"},
					{"9.0.0", "NAME, IDLE, FLAGS, LIB-NAME, LIB-VER, DB, CAPA, IP and the filters that begin with NOT"},
				},
				Syntax: "filter:(old-format {shown ip:port} {deprecated 2.8.12} | " +
					"new-format:([ID=client-id:int ... {since 2.8.12}] | " +
					"[TYPE=client-type:(NORMAL | " +
					"MASTER {since 3.2.0} | " +
					"PRIMARY {since 8.0.0} | " +
					"SLAVE | " +
					"REPLICA {since 5.0.0} | " +
					"PUBSUB) {since 2.8.12}] | " +
					"[USER=username] | " +
					"[ADDR=addr {shown ip:port}] | " +
					"[LADDR=laddr {shown ip:port} {since 6.2.0}] | " +
					"[SKIPME=skipme:(YES | NO)] | " +
					"[MAXAGE=maxage:int {since 8.0.0}] | " +
					"[NAME=name {since 9.0.0}] | " +
					"[IDLE=idle:int {since 9.0.0}] | " +
					"[FLAGS=flags {since 9.0.0}] | " +
					"[LIB-NAME=lib-name {since 9.0.0}] | " +
					"[LIB-VER=lib-ver {since 9.0.0}] | " +
					"[DB=db:int {since 9.0.0}] | " +
					"[CAPA=capa {since 9.0.0}] | " +
					"[IP=ip {since 9.0.0}] | " +
					"[NOT-TYPE=not-client-type:(NORMAL | " +
					"MASTER | " +
					"PRIMARY | " +
					"SLAVE | " +
					"REPLICA | " +
					"PUBSUB) {since 9.0.0}] | " +
					"[NOT-ID=not-client-id:int ... {since 9.0.0}] | " +
					"[NOT-USER=not-username {since 9.0.0}] | " +
					"[NOT-ADDR=not-addr {shown ip:port} {since 9.0.0}] | " +
					"[NOT-LADDR=not-laddr {shown ip:port} {since 9.0.0}] | " +
					"[NOT-NAME=not-name {since 9.0.0}] | " +
					"[NOT-FLAGS=not-flags {since 9.0.0}] | " +
					"[NOT-LIB-NAME=not-lib-name {since 9.0.0}] | " +
					"[NOT-LIB-VER=not-lib-ver {since 9.0.0}] | " +
					"[NOT-DB=not-db:int {since 9.0.0}] | " +
					"[NOT-CAPA=not-capa {since 9.0.0}] | " +
					"[NOT-IP=not-ip {since 9.0.0}]) ...)",
			},
			{
				Name: "client|list", Arity: -2, Since: "2.4.0",
				Flags: admin | noScript | loading | stale | sentinel | visitsLoops | noData, Categories: catConnection,
				Tips:       tips("nondeterministic_output"),
				Summary:    "Describes the connections that match a filter.",
				Complexity: "O(N) for N connections",
				History: history{
					{"2.8.12", "field id"},
					{"5.0.0", "TYPE"},
					{"6.0.0", "field user"},
					{"6.2.0", "fields argv-mem, tot-mem, laddr and redir, filter ID"},
					{"7.0.0", "fields resp, multi-mem, rbs and rbp"},
					{"7.0.3", "field ssub"},
					{"8.0.0", "TYPE primary, as an alias of master"},
					{"8.1.0", "USER, ADDR, LADDR, SKIPME and MAXAGE"},
					{"9.0.0", "NAME, IDLE, FLAGS, LIB-NAME, LIB-VER, DB, CAPA, IP and the filters that begin with NOT"},
				},
				Syntax: "[TYPE=client-type:(NORMAL | MASTER | REPLICA | PUBSUB) {since 5.0.0}] " +
					"[ID=client-id:int ... {since 6.2.0}] " +
					"[USER=username {since 8.1.0}] " +
					"[ADDR=addr {shown ip:port} {since 8.1.0}] " +
					"[LADDR=laddr {shown ip:port} {since 8.1.0}] " +
					"[SKIPME=skipme:(YES | NO) {since 8.1.0}] " +
					"[MAXAGE=maxage:int {since 8.1.0}] " +
					"[NAME=name {since 9.0.0}] " +
					"[IDLE=idle:int {since 9.0.0}] " +
					"[FLAGS=flags {since 9.0.0}] " +
					"[LIB-NAME=lib-name {since 9.0.0}] " +
					"[LIB-VER=lib-ver {since 9.0.0}] " +
					"[DB=db:int {since 9.0.0}] " +
					"[CAPA=capa {since 9.0.0}] " +
					"[IP=ip {since 9.0.0}] " +
					"[NOT-TYPE=not-client-type:(NORMAL | MASTER | REPLICA | PUBSUB) {since 9.0.0}] " +
					"[NOT-ID=not-client-id:int ... {since 9.0.0}] " +
					"[NOT-USER=not-username {since 9.0.0}] " +
					"[NOT-ADDR=not-addr {shown ip:port} {since 9.0.0}] " +
					"[NOT-LADDR=not-laddr {shown ip:port} {since 9.0.0}] " +
					"[NOT-NAME=not-name {since 9.0.0}] " +
					"[NOT-FLAGS=not-flags {since 9.0.0}] " +
					"[NOT-LIB-NAME=not-lib-name {since 9.0.0}] " +
					"[NOT-LIB-VER=not-lib-ver {since 9.0.0}] " +
					"[NOT-DB=not-db:int {since 9.0.0}] " +
					"[NOT-CAPA=not-capa {since 9.0.0}] " +
					"[NOT-IP=not-ip {since 9.0.0}]",
			},
			{
				Name: "client|no-evict", Arity: 3, Since: "7.0.0",
				Flags: admin | noScript | loading | stale | sentinel | allowBusy | noData, Categories: catConnection,
				Summary:    "Exempts this connection from client eviction.",
				Complexity: "O(1)",
				Syntax:     "enabled:(ON | OFF)",
			},
			{
				Name: "client|no-touch", Arity: 3, Since: "7.2.0",
				Flags: noScript | loading | stale | allowBusy | noData, Categories: catConnection,
				Summary:    "Keeps this connection's commands from updating the LRU or LFU data of keys.",
				Complexity: "O(1)",
				Syntax:     "enabled:(ON | OFF)",
			},
			{
				Name: "client|pause", Arity: -3, Since: "3.0.0",
				Flags: admin | noScript | loading | stale | sentinel | allPartitions, Categories: catConnection,
				Summary:    "Pauses the commands of all clients for a given time.",
				Complexity: "O(1)",
				History:    history{{"6.2.0", "mode WRITE"}},
				Syntax:     "timeout:int [mode:(WRITE | ALL) {since 6.2.0}]",
			},
			{
				Name: "client|reply", Arity: 3, Since: "3.2.0",
				Flags: noScript | loading | stale | sentinel | noMulti | allowBusy | noData, Categories: catConnection,
				Summary:    "Turns the replies to this connection on or off.",
				Complexity: "O(1)",
				Syntax:     "action:(ON | OFF | SKIP)",
			},
			{
				Name: "client|setinfo", Arity: 4, Since: "7.2.0",
				Flags: noScript | loading | stale | sentinel | allowBusy | noData, Categories: catConnection,
				Tips:       tips("request_policy:all_nodes", "response_policy:all_succeeded"),
				Summary:    "Stores the name or the version of the client's library.",
				Complexity: "O(1)",
				Syntax:     "attr:(LIB-NAME=libname | LIB-VER=libver)",
			},
			{
				Name: "client|setname", Arity: 3, Since: "2.6.9",
				Flags: noScript | loading | stale | sentinel | allowBusy | noData, Categories: catConnection,
				Tips:       tips("request_policy:all_nodes", "response_policy:all_succeeded"),
				Summary:    "Names this connection.",
				Complexity: "O(1)",
				Syntax:     "connection-name",
			},
			{
				Name: "client|tracking", Arity: -3, Since: "6.0.0",
				Flags: noScript | loading | stale | sentinel | visitsLoops, Categories: catConnection,
				Summary:    "Turns invalidation messages for cached keys on or off.",
				Complexity: "O(1), plus the cost of the options",
				Syntax: "status:(ON | OFF) [REDIRECT=client-id:int] [PREFIX=prefix ... {repeat-token}] [BCAST] " +
					"[OPTIN] [OPTOUT] [NOLOOP]",
			},
			{
				Name: "client|trackinginfo", Arity: 2, Since: "6.2.0",
				Flags: noScript | loading | stale | sentinel | noData, Categories: catConnection,
				Summary:    "Describes how this connection tracks keys.",
				Complexity: "O(1)",
			},
			{
				Name: "client|unblock", Arity: -3, Since: "5.0.0",
				Flags: admin | noScript | loading | stale | sentinel | allPartitions, Categories: catConnection,
				Summary:    "Interrupts another connection's blocking command.",
				Complexity: "O(log N) for N connections",
				Syntax:     "client-id:int [unblock-type:(TIMEOUT | ERROR)]",
			},
			{
				Name: "client|unpause", Arity: 2, Since: "6.2.0",
				Flags: admin | noScript | loading | stale | sentinel | allPartitions, Categories: catConnection,
				Summary:    "Resumes paused clients.",
				Complexity: "O(N) for N paused clients",
			},
		},
	},
	{
		Name: "echo", Arity: 2, Since: "1.0.0",
		Flags: loading | stale | fast | noData, Categories: catConnection,
		Summary:    "Returns its argument.",
		Complexity: "O(1)",
		Syntax:     "message",
	},
	{
		Name: "hello", Arity: -1, Since: "6.0.0",
		Flags: noScript | loading | stale | fast | noAuth | sentinel | allowBusy | noData, Categories: catConnection,
		Summary:    "Selects the protocol version and describes the server.",
		Complexity: "O(1)",
		History:    history{{"8.1.0", "field availability_zone"}, {"6.2.0", "the version is optional"}},
		Syntax:     "[arguments:(protover:int [AUTH=auth:(username password)] [SETNAME=clientname])]",
	},
	{
		Name: "ping", Arity: -1, Since: "1.0.0",
		Flags: fast | sentinel | allowSubscribed | noData, Categories: catConnection,
		Tips:       tips("request_policy:all_shards", "response_policy:all_succeeded"),
		Summary:    "Replies to show that the server is alive.",
		Complexity: "O(1)",
		Syntax:     "[message]",
	},
	{
		Name: "quit", Arity: -1, Since: "1.0.0",
		Flags:      noScript | loading | stale | fast | noAuth | allowBusy | notQueued | allowSubscribed | noData,
		Categories: catConnection,
		Summary:    "Closes the connection.",
		Complexity: "O(1)",
	},
	{
		Name: "reset", Arity: 1, Since: "6.2.0",
		Flags:      noScript | loading | stale | fast | noAuth | allowBusy | notQueued | allowSubscribed,
		Categories: catConnection,
		Summary:    "Returns the connection to its initial state.",
		Complexity: "O(1)",
	},
	{
		Name: "select", Arity: 2, Since: "1.0.0",
		Flags: loading | stale | fast | allowBusy | noData, Categories: catConnection,
		Summary:    "Selects this connection's database.",
		Complexity: "O(1)",
		Syntax:     "index:int",
	},
}
