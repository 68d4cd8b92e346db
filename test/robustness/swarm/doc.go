// Package swarm looks for faults that appear only where features meet. It follows "Swarm Testing" (Groce et al., ISSTA
// 2012): many short runs, each of which leaves out a random part of what it could do, because one feature often hides
// the faults of another.
//
// A seed chooses a plan from four tables:
//
//	setups        the servers, and how they are connected
//	features      their settings
//	applications  small clients, each with an invariant
//	events        what an operator does meanwhile
//
// Every client has to complete some rounds before the first event and after each. At the end, the primaries must have
// the same data as their replicas, as all servers after a restart, and as a restored backup.
//
// In a plan with the feature "container", each server has a memory cgroup, and one application keeps it full. There the
// end is different: with the same settings and limit, servers must load that state from both kinds of file, and follow
// it.
//
// With the feature "teams", a careless and a careful team have a database with its own memory each. Nobody else may
// lose a key or be refused for what the careless one does.
//
// No event may lose an acknowledged write. The invariants hold however long a process is delayed: they compare the
// servers' times only with the times at which a call was sent and answered, on the same clock.
//
// By default the test runs a fixed sample of seeds. -seed repeats one plan, but not its timing. -duration runs
// consecutive seeds, from -seed or from a random one. SIGRUN_TESTS=exhaustive does that for an hour. -without
// helps to narrow a failure down, as in -without TLS,chat,restart. -with selects among the consecutive seeds.
package swarm
