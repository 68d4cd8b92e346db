package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// ClientName is the name of the console's connections in CLIENT LIST. Sigrun keeps their reads out of its statistics.
const ClientName = remote.ToolPrefix + "console"

// maxReplies is how many bytes the replies to one request may have. Small elements take ten times that in memory.
const maxReplies = 16 << 20

var errTooLarge = errors.New("the reply is larger than the console's limit of 16 MB; use sigrun cli")

func newConn(e client.Endpoint) *remote.Conn {
	return &remote.Conn{Endpoint: e, Name: ClientName, Verbatim: true, MaxReplies: maxReplies}
}

// SeedAt returns the seed for work that a person has asked for, and is waiting for.
func SeedAt(e client.Endpoint) deployment.Seed {
	return deployment.Seed{Endpoint: e, Timeout: time.Minute, Name: ClientName, Verbatim: true}
}

// Check connects and logs in as a session would. The error may be remote.ErrNotReady.
func Check(ctx context.Context, e client.Endpoint) error {
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout, fmt.Errorf("%s is not responding; check the port", e))
	defer cancel()
	c := newConn(e)
	defer c.Close()
	return c.Open(ctx)
}

// recheck finds out whether the credentials of an open connection are still good.
func recheck(ctx context.Context, c *remote.Conn) error {
	if c.User != "" || c.Password != "" {
		return c.LogIn(ctx)
	}
	// Only a new connection shows whether the server wants a password by now. One at maxclients gives no verdict.
	if err := Check(ctx, c.Endpoint); client.IsAuthError(err) {
		return err
	}
	return nil
}

// NeedsPassword reports whether the seed refuses a wrong password for the session's user. A login proves nothing
// otherwise. It returns ErrRevoked if the session's own password is wrong.
func (g *Gateway) NeedsPassword(ctx context.Context) (needs bool, err error) {
	user := cmp.Or(g.seed.User, "default")
	err = g.With(ctx, Target{}, func(ctx context.Context, c *remote.Conn) error {
		// Asking is better than trying, which leaves a failed login in ACL LOG.
		if r, err := c.Do(ctx, "ACL", "GETUSER", user); err == nil && !r.Field("flags").Nil {
			needs = !slices.Contains(r.Field("flags").Texts(), "nopass")
			return nil
		}
		_, err := c.Do(ctx, "AUTH", user, rng.Hex(32))
		needs = remote.HasCode(err, "WRONGPASS")
		if err != nil && !needs {
			return fmt.Errorf("cannot tell whether the user has a password: %w", err)
		}
		return nil
	})
	return needs, err
}
