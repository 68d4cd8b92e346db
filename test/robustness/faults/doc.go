// Package faults breaks a server while clients use it, restarts it, and compares the
// surviving data with the replies that the clients received.
//
// Package ledger makes that comparison. Its five counts must all be 0.
//
//	P1  the process is killed, appendfsync always
//	P2  the process is killed, appendfsync everysec
//	P3  the power is cut, appendfsync always
//	P4  the power is cut, appendfsync everysec, or snapshots alone: what is lost
//	    is a suffix of what was written, with everysec at most two seconds, and of
//	    snapshots the last one that was reported is there, whole
//	P5  the disk is full, everysec: writes are refused and reads served, snapshot,
//	    rewrite and CONFIG REWRITE fail without a trace, and all goes on by itself
//	    once there is room; always: the server ends, and has acknowledged nothing
//	    that it could not write
//	P6  each call to the file system in the source fails once, found by their types
//	    and by their call paths
//	P7  a sync fails once: what it may have lost is never said to be durable
//	P8  the disk hangs: all clients go on as soon as it works again; syncs
//	    are slow: they delay nobody
//	P9  the AOF is truncated anywhere: it is loaded up to there, or refused
//	P10 bits of the AOF and its manifest are flipped: structural damage is refused
//	P12 the process is killed in CONFIG REWRITE: the file is the old or the new one
//
// P3 to P5 and P8 mount their own ext4 file system on a loop device, which needs Linux
// and permission to mount. Without these the test is skipped; -v, `make test-all` and `make
// faults` report its name and the reason. With SIGRUN_FAULTS_REQUIRED=1 it fails
// instead.
//
// P6, P7 and the slow syncs use a build that injects file system faults by call site
// (variants.FileFaults).
//
// A rig that has never caught a fault proves nothing. Each test therefore has a
// control: a server without the defence (variants.Defences), which must fail.
//
// -kills sets the number of kills per mode, and -seed repeats a run. `make test-ci` runs a small
// sample of P1, P2, P9, P10 and P12, and `make test-all` a sample of all. SIGRUN_TESTS=exhaustive runs
// the whole matrix.
package faults
