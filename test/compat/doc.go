// Package compat compares Sigrun with a real Valkey. It sends the same commands to both
// and requires identical replies, in RESP2 and RESP3. After each conversation, DEBUG
// DIGEST must show that both hold the same data.
//
// Where the commands come from:
//
//   - a grammar of every command in the style of the command docs, one table for
//     each group (strings.go, generic.go, …). pattern.go reads it, generate.go
//     makes random streams of it with wrong arities, wrong options and odd values
//     mixed in, some within transactions or made by scripts (wrap.go), and rapid
//     shrinks a stream that shows a difference;
//   - the same grammar, walked in full: each numeric argument with each extreme
//     value, each command with each number of arguments;
//   - COMMAND DOCS of the real server: every number that it knows of meets the
//     extremes, whether or not a grammar has it (extremes_test.go);
//   - scripts in testdata, for what the grammar cannot express;
//   - streams after which Sigrun, and then Valkey, load Sigrun's AOF
//     (replay_test.go);
//   - streams that reach a quorum group through a follower (group_test.go).
//
// The comparison needs the peer, and so SIGRUN_TESTS=all. By default the tests compare
// Sigrun with what the peer once replied: to the scripts in testdata, and to a sample of
// the random streams in testdata/streams (sample_test.go). The scripts in testdata/live
// have no recorded replies, which would be too long or depend on time.
//
// Some replies cannot be identical, such as times, IDs and hash table order. They are
// compared by a rule in rules.go, never skipped. differences.go lists the intended
// differences and the missing features, with reasons.
//
// `make test-exhaustive` runs the comparison. -rapid.checks=N sets the number of streams per
// group, -commands=N runs streams until they total N commands, and -rapid.seed=N
// repeats a failure. For example: `go test ./test/compat -run TestInteropStreams/list
// -commands 100000`.
package compat
