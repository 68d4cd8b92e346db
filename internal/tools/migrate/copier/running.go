package copier

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// Two copiers would apply each write twice. So a copier names its connections to the target after the keys that it
// writes. Unlike a lock in a key or a file, such a name is gone when the process is.

// namePrefix is the name for all keys, and begins the name for any selection.
const namePrefix = remote.ToolPrefix + "copier"

func connectionName(s dataset.Selection) string {
	if s.IsAll() {
		return namePrefix
	}
	return fmt.Sprintf("%s-%.8x", namePrefix, sha256.Sum256([]byte(s.Reversed().String())))
}

// killEarlier kills the copier's earlier connections to a target. Closing those on our side has not recalled their
// commands, which could otherwise run after the refresh that is meant to replace them.
func (c *Copier) killEarlier(ctx context.Context, _ int, target *deployment.Primary) error {
	conn := target.Clone()
	defer conn.Close()
	_, err := conn.KillClients(ctx, func(fields client.Info) bool {
		return fields["name"] == connectionName(c.options.Selection)
	})
	if remote.Refused(err) { // as a managed service may
		return nil
	}
	return err
}

// FindRunning returns the address of a copier that writes the selected keys of a target, or all of its keys. It returns
// "" if there is none, or if the server does not list its clients.
func FindRunning(ctx context.Context, target *remote.Conn, s dataset.Selection) (addr string, err error) {
	clients, err := target.Clients(ctx)
	if remote.Refused(err) {
		return "", nil
	}
	for _, fields := range clients {
		name := fields["name"]
		if name == namePrefix || name == connectionName(s) || s.IsAll() && strings.HasPrefix(name, namePrefix) {
			return fields["addr"], nil
		}
	}
	return "", err
}
