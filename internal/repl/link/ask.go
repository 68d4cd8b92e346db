package link

import (
	"context"
	"io"

	"sigrun/internal/net/client"
	"sigrun/internal/repl"
)

// maxAnswer is how many bytes ask reads at most.
const maxAnswer = 1 << 20

// ask sends commands to another server on a connection of their own, which ends with ctx. It
// returns one reply for each, or nil.
func (d *driver) ask(ctx context.Context, addr repl.Addr, commands [][]string) []client.Reply {
	socket, err := d.Dialer.Open(ctx, addr.HostPort())
	if err != nil {
		return nil
	}
	conn := client.NewConn(socket)
	conn.In.Reset(io.LimitReader(socket, maxAnswer))
	replies, _ := conn.Pipeline(commands...) // the replies are optional for every caller
	return replies
}
