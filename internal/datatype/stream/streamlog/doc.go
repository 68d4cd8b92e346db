// Package streamlog stores a stream's entries, ordered by ID, and its consumer groups in
// blocks outside the Go heap.
//
//	root ─┬─ nodes      tree: ID of a block's first entry → block
//	      │               block: the listpack of an RDB file, see below
//	      ├─ producers  optional, see Producers
//	      └─ groups     list of blocks, by name
//	           group ─┬─ pending     tree: ID → consumer, delivery time and count
//	                  ├─ queues      optional: the released entries, and all by idle time
//	                  └─ consumers   list of blocks, by name
//	                       consumer ── pending   tree: ID
//
// A block of entries is a listpack. Its header describes the first entry, the master,
// whose ID is the block's key in the tree. Entries store only how they differ from the
// master:
//
//	entries deleted n field₁ … fieldₙ 0
//	flags ms seq value₁ … valueₙ elements            if the fields are the master's
//	flags ms seq n field₁ value₁ … valueₙ elements   if not
//
// ms and seq are offsets from the master's ID, modulo 2^64. elements counts the entry's
// preceding listpack elements, for reading backwards. Flag 1 marks a deleted entry that
// is left in place, and flag 2 an entry with the master's fields. Deleting a block's
// last live entry frees the block. Only the first block can be without one, after trimming
// by ID, as in Valkey. Package rdb relies on that when it converts a stream for Redis.
//
// The trees are B+trees with nodes of up to 2 KiB (see tree). Appending costs O(1),
// because the root points to the last block. Trees split at their right edge, so
// appending leaves full nodes. Finding an ID takes O(log n) plus a scan of one block.
// Finding a group or consumer takes O(log n) name comparisons; adding or removing one
// takes O(n) moves of 8 bytes.
//
// Idle blocks of entries may be compressed: see compress.go.
//
// A snapshot can save a stream while it keeps changing: see Frozen.
//
// Invariants: (1) IDs increase strictly, within and across blocks, and none exceeds the
// last ID; (2) the length is the number of entries in all blocks; (3) a group's pending
// entries are exactly those of its consumers and the released ones, and each is in one of
// these places; (4) bytes is the size of all blocks, including the root, unless the stream
// is frozen.
//
// Stream, Group, Consumer and Nack are views, valid until their object is removed. Any
// change to the stream also invalidates a Nack and the results of an Iter. So does any other
// read of entries for an Iter, because decoded blocks share their buffers. Nothing here is
// safe for concurrent use.
package streamlog
