// Package bloomcmd has the commands of sketches: BF.*, CF.*, CMS.*, TOPK.* and TDIGEST.*. Replies and errors are those
// of RedisBloom 2.8; docs/internals/differences.md lists the differences.
//
// A replica may have other settings than its primary. So the feed gets all parameters of a new filter, and only the
// items that no limit has refused.
package bloomcmd
