// Package tier tests whole servers that have a tier on disk.
//
//	pitfalls_test.go   what has gone wrong in other servers with such a tier
//	commands_test.go   every command, on every type of cold value
//	disks_test.go      a disk that is full, slow, hung or lying
//	restart_test.go    starting, and keeping the tier across a planned restart
//	others_test.go     quorum groups and clusters; backups and migrations are with their tools
//
// Two pitfalls are races that only a lower layer can hold still. Their tests are in internal/storage/tier and
// internal/storage/keyspace, and begin with TestPitfall like the others. The controls are there too.
//
// Besides these, `make test-all PARTS=cold` repeats other suites with every value sent to the tier after every command.
package tier
