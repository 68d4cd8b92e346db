// Package harness starts servers and groups of servers, for every test suite and for the benchmarks.
//
//   - A [Kind] is a program with its settings, such as Sigrun.With("appendonly yes").
//   - A [Node] is one running server of any kind.
//   - A [Fleet] is a primary with its replicas, a [Cluster] is a cluster, a [SentinelGroup] is servers under
//     Sentinels, and a [Group] is a quorum group. Each is ready for use when its constructor returns.
//   - A [Proxy] stands in front of a server, and holds back, changes or cuts its traffic.
//   - A [Cgroup] holds a server to a limit on its memory.
//
// [Node.Info] reads INFO into a [testkit.Info]. Package workload writes random data of all types, and compares it.
//
// A typical test:
//
//	f := harness.StartFleet(t, harness.Sigrun, harness.Valkey.OrSigrun())
//	f.Primary.Do("SET", "k", "v")
//	f.Converge()
//	f.Replicas[0].Expect("$1\r\nv", "GET", "k")
//
// Whatever goes wrong ends the test, and everything that was started ends with the test. So only the test's goroutine
// may use these types, unless their comments say otherwise; other goroutines get a connection from [Node.Dial]. A
// program that is not a test passes a [Scope] in place of its testing.T.
//
// The default settings make a stalled machine harmless: no timeout ends a link or causes a failover. A test that wants
// a timeout shortens it with CONFIG SET once the fault is in place.
package harness
