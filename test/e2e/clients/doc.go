// Package clients tests Sigrun with popular client libraries. Each library talks to a
// real process with its default options, so the tests also cover the commands that it
// sends when it connects.
//
// Six libraries, each with RESP2 and RESP3, do the same work:
//
//	protocol     the connection speaks the version that was requested, and has a name
//	strings      values, ranges, counters, conditions, several keys at once
//	pipeline     1,000 commands at once, replies in order, an error among them
//	transaction  MULTI and EXEC, DISCARD, EXECABORT after a mistake
//	watch        EXEC refused after a conflict, and done without one
//	scan         3,000 keys found by cursor, by pattern and by type
//	expiry       a key expires; TTLs are set, read and removed
//	binary       every byte in keys and values, empty values, holes
//	big          values of 512 KB, alone, together and pipelined
//	errors       become the library's errors, and the connection goes on
//	concurrent   8 workers with 100 increments each: all are counted
//	reconnect    the library goes on after CLIENT KILL
//
// go-redis and valkey-go need only Go, and always run. With the build tag clients
// (make test-exhaustive), TestClients also downloads libraries for other languages and runs the programs in
// python/, javascript/ and java/. Each program takes a host, a port and a protocol, and
// prints "ok NAME" or "failed NAME: why" for each check above. Everything runs against
// Valkey first, to show that a failure is Sigrun's.
//
// TestApplications does the same with applications that keep caches, sessions, queues
// and locks in a server. Some are in ruby/ and in golang/, which is a separate module.
// Each takes a URL and runs the checks that [applications] lists: tasks that are
// processed, delayed, retried and repeated; locks that exclude others and expire; a
// cache that holds sessions. Each then meets these faults:
//
//	password  a client without the password gets an error
//	cut       all connections are cut; the work goes on
//	restart   the server restarts; the work goes on with the same data
//	full      the server reports that it is out of memory; the work resumes later
//
// No application may stop the world, except as [stoppers] says.
//
// To request a fault, a program prints "ask FAULT" and waits for a line of input.
//
// TestSearch runs the libraries for JSON and search, and the example of an agent's memory. The
// programs in search/ download a small embedding model. They store notes, filter them, find them by
// meaning and by words, and must get the same answers after a restart.
//
// TestExamples runs the programs in examples/, which check the applications of the guides.
//
// TestValkeyModules runs the programs in valkey/ and redisson/, which were written for Valkey's own
// modules or for both kinds, against one server and against a cluster.
//
// TestSentinel has five libraries find their primary through Sentinels. Each program takes the
// Sentinels' ports, and goes on writing after the faults "planned" and "killed".
//
// TestSentinelOfAGroup and TestClusterOfAGroup run the programs for Sentinels and for clusters against a quorum group.
//
// TestClusterOfShards takes seven libraries and BullMQ through the growing and shrinking of a cluster of groups, and
// through the death of leaders. Each acknowledged write must be there, and only a dead server may cause an error.
//
// TestOutages takes libraries and job queues through a kill, a SIGTERM, a FAILOVER and eight seconds
// without a majority. It does so through a group's leader, through a follower, and on a Valkey that restarts. Whatever
// works on Valkey must work on the group. The programs are named outage_*, and report those checks that apply to them:
//
//	during      a call that is made while the server is down succeeds
//	errors      no call gets an error reply; at worst, it loses its connection
//	after       a later call succeeds
//	database    no client has written to another database than its own
//	blocked     a BLPOP from before the fault gets a later element
//	subscriber  a subscriber from before the fault gets a later message
//	worker      a worker that was idle still runs, and does a later job
//	script      a script that was loaded before the fault is still there
//	scan        a scan that has begun before the fault misses nothing
//
// TestOutagesOfShards takes five cluster clients through rolling restarts, moves and dead shards, on a cluster of
// groups and on a Valkey Cluster. None may fare worse on Sigrun. `make outages` runs this test and TestOutages.
//
// TestExporter runs redis_exporter against both servers. Sigrun must yield every metric
// that Valkey does, and must also serve them under /metrics.
package clients
