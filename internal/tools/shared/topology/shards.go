package topology

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/gateway"
)

// CheckSettled returns an error if the Primaries of a cluster of groups may not show each key once, even though all of
// them answer. It returns nil for any other set-up, and for a user who may not ask.
func CheckSettled(ctx context.Context, g *gateway.Gateway, node string) error {
	reply, _ := g.Do(ctx, gateway.Target{Node: node}, "INFO", "shards")
	info := client.ParseInfo(reply.Text)
	for id, shard := range info.Shards() {
		if shard["state"] == "recovering" {
			return fmt.Errorf("shard %d is recovering, and shows none of its keys", id)
		}
	}
	if info.Int("shard_open_move") != 0 {
		return errors.New("slots are moving between the shards, so keys may be missed or counted twice")
	}
	return nil
}
