package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// outageTimeout bounds Endpoint.GroupOutage. A member that has given up waiting for a leader answers at once.
const outageTimeout = time.Second

// IsClosed reports whether err says that a connection has ended.
func IsClosed(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	isReset := ok && op.Op != "dial" && !op.Timeout()
	return isReset || errors.Is(err, io.EOF)
}

// GroupOutage returns a message for people if the server is a member of a quorum group that has no leader, or else "".
func (i Info) GroupOutage() string {
	state := i["quorum_state"]
	hasNotFormed := state == "forming" && i["quorum_leader"] == ""
	if state != "no-leader" && !hasNotFormed {
		return ""
	}
	message := fmt.Sprintf("The quorum group has no leader (quorum_state:%s). INFO quorum says more.", state)
	if problem := i["quorum_problem"]; problem != "" {
		message += " " + problem
	}
	return message
}

// GroupOutage returns a message for the user if the server belongs to a quorum group without a leader, or else "". Call
// it after the server closed a connection, which such a member does instead of replying. It asks on a new connection,
// and returns "" if that fails.
func (e Endpoint) GroupOutage(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, outageTimeout)
	defer cancel()
	e.DB, e.RESP3 = 0, false
	c, err := e.Connect(ctx)
	if err != nil {
		return ""
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	reply, _ := c.Do("INFO", "quorum") // after an error the reply is empty, which yields ""
	return ParseInfo(reply.Text).GroupOutage()
}
