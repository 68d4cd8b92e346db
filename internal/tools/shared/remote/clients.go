package remote

import (
	"context"

	"sigrun/internal/net/client"
)

// KillClients closes the connections whose fields in CLIENT LIST meet a condition, and returns those fields.
func (c *Conn) KillClients(ctx context.Context, condition func(client.Info) bool) (killed []client.Info, err error) {
	clients, err := c.Clients(ctx)
	var kills []Command
	for _, fields := range clients {
		if condition(fields) {
			killed, kills = append(killed, fields), append(kills, Command{"CLIENT", "KILL", "ID", fields["id"]})
		}
	}
	if len(kills) > 0 {
		_, err = c.DoAll(ctx, kills...)
	}
	return killed, err
}
