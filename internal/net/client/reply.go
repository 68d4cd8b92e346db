package client

import "sigrun/internal/net/resp"

// Reply is a reply in RESP2 or RESP3. Package resp defines it, so that code without sockets can use it too.
type Reply = resp.Reply

// Error is an error reply, without the leading minus sign.
type Error = resp.ReplyError
