// Package tier tests whole servers that have a tier on disk.
//
//	pitfalls_test.go   what has gone wrong in other servers with such a tier
//	commands_test.go   every command, on every type of cold value
//	disks_test.go      a disk that is full, slow, hung or lying
//	restart_test.go    starting, and keeping the tier across a planned restart
//	others_test.go     replicas, quorum groups, clusters, backups and migrations
//	control_test.go    the tests fail without the defences that they are about
//
// Two pitfalls are races that only a lower layer can hold still. Their tests are in internal/storage/tier and
// internal/storage/keyspace, and begin with TestPitfall like the others.
//
// Besides these, `make test-cold` repeats other suites with every value sent to the tier after every command.
package tier
