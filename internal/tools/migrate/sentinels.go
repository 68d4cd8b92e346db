package migrate

import (
	"cmp"
	"context"
	"fmt"
	"net"

	"sigrun/internal/acl"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

const sentinelClientsGap = "sentinel-clients"

// checkSentinelClients asks a target that answers Sentinel clients for its primary, as the source's applications would.
// getsPassword says that the target is about to get the source's.
func (j *job) checkSentinelClients(ctx context.Context, gaps verify.Gaps, getsPassword bool) error {
	name, isGroup := j.source.Sentinel, j.target.primaries[0].info.InGroup()
	switch {
	case name == "":
	case isGroup:
		if known := j.target.primaries[0].setting("quorum-name"); known != name {
			addTo(gaps, sentinelClientsGap, fmt.Sprintf("Applications ask Sentinel for %q, and the group answers "+
				"only to %q. Set quorum-name %[1]s on each member.", name, known))
		}
		conn := j.source.AtSentinel(j.target.primaries[0].Endpoint)
		defer conn.Close()
		err := conn.Open(ctx)
		if remote.MayBeFailover(err) {
			return err
		}
		if err != nil || getsPassword && j.source.SentinelPassword != j.source.CurrentPassword() {
			addTo(gaps, sentinelClientsGap, "A group wants its own password from those who ask it as a Sentinel, "+
				"which the source's Sentinels do not. Make that your applications' password for Sentinel.")
		}
	case j.target.Sentinel != "" && j.target.Sentinel != name:
		addTo(gaps, sentinelClientsGap, fmt.Sprintf("Applications ask Sentinel for %q, and the target's name is %q. "+
			"Let the target's Sentinels monitor it as %[1]q.", name, j.target.Sentinel))
	}
	return nil
}

// tellSentinels has the side's Sentinels, if any, log in to its servers as this tool does.
func (s *side) tellSentinels(ctx context.Context) error {
	if s.Sentinel == "" {
		return nil
	}
	first := s.AtSentinel(s.Endpoint)
	others, err := first.Do(ctx, "SENTINEL", "SENTINELS", s.Sentinel)
	all := []*remote.Conn{first}
	for _, other := range others.Elems {
		all = append(all, s.AtSentinel(s.At(net.JoinHostPort(other.Field("ip").Text, other.Field("port").Text))))
	}
	err = cmp.Or(err, inParallel(all, func(conn *remote.Conn) error {
		defer conn.Close()
		_, err := conn.Do(ctx, "SENTINEL", "SET", s.Sentinel,
			"auth-user", cmp.Or(s.User, acl.DefaultName), "auth-pass", s.CurrentPassword())
		return err
	}))
	if err != nil {
		return fmt.Errorf("give each Sentinel of the %s the new login, as auth-user and auth-pass: %w", s.role, err)
	}
	return nil
}
