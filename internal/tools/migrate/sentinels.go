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

// The names of the gaps for applications that would not find the target's primary.
const sentinelNameGap, sentinelPasswordGap = "sentinel-name", "sentinel-password"

// checkSentinelClients asks a target that answers Sentinel clients for its primary, as the source's applications would.
// getsPassword says that the target is about to get the source's.
func (j *job) checkSentinelClients(ctx context.Context, gaps verify.Gaps, getsPassword bool) error {
	name, first := j.source.Sentinel, j.target.primaries[0]
	const otherName = "Applications ask Sentinel for %q, and the target answers only to %q. "
	switch {
	case name == "":
		return nil
	case !first.info.InGroup():
		if cmp.Or(j.target.Sentinel, name) != name {
			gaps[sentinelNameGap] = fmt.Sprintf(otherName+"Have it monitored as %[1]s.", name, j.target.Sentinel)
		}
		return nil
	case first.setting("quorum-name") != name:
		gaps[sentinelNameGap] = fmt.Sprintf(otherName+"Send it CONFIG SET quorum-name %[1]s.",
			name, first.setting("quorum-name"))
	}
	conn := j.source.AtSentinel(first.Endpoint)
	defer conn.Close()
	err := conn.Open(ctx)
	if remote.MayBeFailover(err) {
		return err
	}
	if err != nil || getsPassword && j.source.SentinelPassword != j.source.CurrentPassword() {
		gaps[sentinelPasswordGap] = "Unlike the source's Sentinels, a group wants its own password from those who " +
			"ask for its primary. When you switch your applications, make that their password for Sentinel too."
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
