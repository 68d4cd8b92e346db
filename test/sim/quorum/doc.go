// Package quorum simulates quorum groups of one to five members.
//
// Each member is the real quorum.Node, with the real log on a file system in memory, and the real Raft library. The
// driver around it is a model that keeps the contracts of the node's actions, and takes a random time for each. The
// data are a string of unique writes, so any two copies can be compared byte by byte. Messages travel as values.
//
// Each seed of TestGroups founds a group, and strikes it with random faults. When those stop, writes have to resume,
// and all members have to agree. Some seeds go on with a planned handover, an idle time, one fault that lasts, the
// loss of a disk while the leader is down, files that rot on all members, or the loss of all disks but one and a
// recovery. The other members may also be merely absent during the recovery, and come back with their files.
//
// A disk is destroyed only while the group can bear that. Damage strikes only what the log's synced mark covers,
// because anything later looks like a torn write.
//
// Each seed of TestShards joins up to four such groups into a cluster. Their leaders run the real shards.Machine, and a
// unit of their data may stand for a write to a slot or for a record. The cluster grows, shrinks and moves slots under
// all of the faults above, and some groups are recovered from a member that lags, or replaced by empty ones.
//
// The scenarios each pin down one rule, or one fault that was found in another system. Each control puts a bug into the
// model's driver or into a patched copy of the node, and must end in a violation.
package quorum
