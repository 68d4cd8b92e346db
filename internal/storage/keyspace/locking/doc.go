// Package locking decides who may use which partitions of a keyspace. It knows keys only by their hashes.
//
// # The problem
//
// Most commands need one or two partitions for a microsecond. Some need all partitions: scripts, FLUSHALL, the start of
// a snapshot. These global transactions can be frequent, and they also use what belongs to the event loops, such as
// sessions and counters. Finally, any command may turn out to take seconds. It should then delay only the commands that
// need its partitions, and neither the other clients of its loop nor PING and INFO.
//
// # The simple design, and why it fails
//
// A mutex for each partition, locked in ascending order, is correct. But every script would lock up to 256 mutexes, and
// sessions and counters would need locks of their own. So each loop and background worker has a worker lock: a mutex
// that this owner holds while it works, for a whole batch of commands. A global transaction takes all worker locks and
// no partition's mutex. It then knows that every owner is between two commands.
//
// Worker locks alone fail with the first slow command. The command holds its loop's worker lock, so the loop's other
// clients wait. Then a script arrives, takes the worker locks of other loops and waits for this one, and the whole
// server stands still.
//
// # Detaching
//
// A slow owner therefore detaches: it unlocks its worker lock and keeps its partitions, and another worker serves its
// loop. The partitions are marked as stalled, so that a loop which wants one gives up and retries the request later.
//
// Now a free worker lock no longer proves that its owner is between two commands. So the owner first takes a detached
// lock, a mutex that stands in for the worker lock. A global transaction needs all detached locks too, and waits for
// them before it takes any worker lock. A command that needs no data, such as INFO, takes the worker locks without the
// detached locks (Locks.Observe).
//
// A slow global transaction detaches by resuming the loops: it releases their worker locks. It first fences the
// partitions: it locks their mutexes and marks them as stalled. It keeps the worker locks of the background workers.
//
// # The order of the locks
//
//	Manager.global, detached locks, the loops' worker locks, other worker locks, partitions in ascending order
//
// Taking one's own detached lock under a worker lock does not violate the order, because the detached lock is newly
// created and nobody else can hold it yet.
//
// # The one exception
//
// An owner that has detached needs its worker lock back to commit, and waits for it while it holds partitions. That
// would deadlock if the holder of the worker lock waited for one of those partitions or for the owner's detached lock.
// It does neither:
//
//   - With a worker lock, an owner waits for a partition for thread.StallThreshold at most. Then it gives up, or
//     unlocks the worker lock.
//   - A global transaction that finds a new detached lock after taking the worker locks unlocks them all and starts
//     again.
//   - The fence does wait for partitions with all worker locks taken, but it has all detached locks as well. To keep
//     that true, a loop that a global transaction has resumed must give up at a stalled partition.
//
// # An example
//
//  1. On loop 1, SORT holds partition 3. After 2 ms it is preempted: it gets a detached lock, the detached lock and the
//     partition are marked as stalled, and a spare worker goes on under worker lock 1.
//  2. On loop 2, EVAL unlocks worker lock 2, locks global and finds the stalled detached lock. It gives up. Both loops
//     go on serving the other partitions.
//  3. SORT waits for worker lock 1, commits, and unlocks partition 3, the detached lock and the worker lock. That ends
//     the stall.
//  4. EVAL starts again, and takes global, worker lock 1 and worker lock 2. After 2 ms it is preempted too, fences the
//     partitions and releases both worker locks. The loops answer PING, but a GET has to wait.
//  5. EVAL takes both worker locks back, commits, and unlocks the fence, the worker locks and global. The GET runs.
//
// test/sim/locks checks mutual exclusion and the absence of deadlocks, by running this code under a seeded scheduler.
package locking
