// Package container proves that a server stays within its container. When memory is short, it slows or disconnects
// whoever causes that, and only data evicts data. Whatever ran in a container can start in it again.
//
// Each server runs in a real memory cgroup without swap, of version 1 or 2. That needs Linux and root.
//
// A cell of TestCells fills a server with values that do not compress, and takes it through one event, such as a
// snapshot or a frozen replica. Meanwhile an ordinary client overwrites the values at 20 MB/s. That client is the
// clock: on a busy machine an event takes longer, and moves the same bytes. In every cell:
//
//   - The kernel kills nothing. At the end the server answers, and accepts a write unless its data is at the limit.
//   - The ordinary client keeps its connection, and gets no error but OOM for data at its limit under noeviction.
//   - If the server has dropped a client, a replica or a snapshot, its log says why.
//
// The cells add their own checks: clients evict no key, files are complete, replicas get their primary's digest, and a
// heavy command or script gets the right reply or a clear error.
//
// TestRestart and TestStartWithTooMuchData cover the start. TestKillIsNoticed is the control: a server that believes in
// a higher limit must be killed, and its cell must fail.
//
// TestSockets has clients that leave their bytes in the kernel, TestLimits a limit that comes or goes, TestTmpfs files
// that count as memory, and TestDatabases very many databases. The script vm runs tests on version 2.
//
// With -v a cell logs its peak, the server's own accounts just before that peak, and what was refused. The flags -limit
// and -share choose another size:
//
//	go test ./test/robustness/container -v -run 'TestCells/.*/noeviction/frozen' -limit 512 -share 85
package container
