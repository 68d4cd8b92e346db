// Package quorum breaks quorum groups of real processes while clients use them, and compares what the clients were told
// with the data that remain. A call without a reply may take effect at any later time, and a refused one never.
//
//	random     rounds of random faults under all workloads; -duration says for how long
//	scenarios  one order of events each, for the real server and for controls with a bug
//	disks      frozen and full disks, and a sync that fails
//	links      addresses that move, names that lag or fail, large packets that vanish
//	cases      mistakes that other replicated stores have made
//	shards     a cluster of three groups that grows and shrinks under random faults, and its controls
//	steps      the death and the freezing of each leader at each step of a move
//
// Each member has its own network namespace and file system, which needs Linux and root. The test binary runs itself
// again in a new namespace, so it never changes the machine's network. SIGRUN_TESTS=exhaustive runs the long forms.
package quorum
