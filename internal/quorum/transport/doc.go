// Package transport owns the sockets between the members of a quorum group. It makes no decisions about the group.
//
// A connection begins with a plain prefix, which names the protocol's version and the connection's kind. TLS 1.3
// follows, in which both ends prove that they belong. What comes then depends on the kind:
//
//	messages   frames of messages from the dialer; acknowledgements the other way
//	probe      one frame with the other end's quorum.Hello
//	snapshot   an offer, the answer, the file and the result
//	pipe       whatever package quorum/pipe sends
//
// Messages flow one way, over two connections per address, so that heartbeats and votes never queue behind entries.
// Each connection keeps its messages in order. A message is never sent twice, and Handler.Unreachable is called if it
// may be lost.
//
// An address may reach the wrong member for a while, as when members have moved and DNS is stale. So everything that is
// sent names the ID of its recipient, and any other receiver closes the connection. The sender then dials again.
//
// TCP alone recovers slowly from a partition, because its pauses between retransmissions grow to minutes. So the
// receiver acknowledges how many bytes it has read, and the sender replaces a connection on which data have gone
// unacknowledged for a timeout. A receiver that is busy repeats its last count. Acknowledgements count bytes, not
// messages, so that a large message on a slow network shows progress too.
//
// A network with a wrong MTU passes heartbeats, and loses entries and the data of clients. So a connection for messages
// begins with a frame that fills a packet, and repeats that once in each timeout while it is in use. TCP delivers
// nothing that follows a lost packet. Such a link therefore fails whole, which is a fault that Raft can deal with.
package transport
