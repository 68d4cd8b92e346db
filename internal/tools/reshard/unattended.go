package reshard

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"sigrun/internal/net/client"
)

// The Helm chart runs the tool at every upgrade and rollback, and nobody watches. These rules keep such a run from
// standing in the way of the next one.

// errSuperseded ends a run that would otherwise take back a shard just before Helm deletes it.
var errSuperseded = errors.New("somebody else has begun to remove it")

// checkSuperseded returns an error if a group that was to have slots in an earlier round is missing now.
func (r *run) checkSuperseded(d difference) error {
	for _, group := range d.missing {
		if slices.ContainsFunc(r.placed, group.is) {
			return fmt.Errorf("the group of %s is not added again: %w", group[0].Client(), errSuperseded)
		}
	}
	r.placed = slices.DeleteFunc(slices.Clone(d.wanted), func(s client.Shard) bool { return s.Goal == 0 })
	return nil
}

// servesAllSlots reports whether a group that is in no cluster was created as a single group. Until it becomes a
// coordinator, its members can still go back to cluster-enabled no.
func (r *run) servesAllSlots(ctx context.Context, group Group) (bool, error) {
	reply, err := group.do(ctx, r.Login, "INFO", "shards")
	return client.ParseInfo(reply.Text)["shard_slots"] != "0", err
}

// isSurplusGone applies Job.Surplus. list is nil if the coordinator has not answered. The coordinator's word counts for
// more than that of DNS, whose caches also remember that a name did not exist.
func (r *run) isSurplusGone(ctx context.Context, list *client.ShardList) bool {
	isLiveSurplus := func(s client.Shard) bool {
		return s.State != "down" && !slices.ContainsFunc(r.Groups, func(g Group) bool { return g.is(s) })
	}
	if list != nil && slices.ContainsFunc(list.Shards, isLiveSurplus) {
		r.Surplus = "" // a surplus shard exists, so a later DNS failure must not end the wait
	}
	return r.Surplus != "" && isUnknownName(ctx, r.Surplus, r.Groups[0][0].Host)
}

// isUnknownName reports whether DNS lacks a name. A DNS server without an upstream answers with a failure instead, so
// a failure counts too, if that server can resolve the other name.
func isUnknownName(ctx context.Context, name, other string) bool {
	_, err := net.DefaultResolver.LookupHost(ctx, name)
	failure, ok := errors.AsType[*net.DNSError](err)
	switch {
	case !ok || failure.IsTimeout:
		return false
	case failure.IsNotFound:
		return true
	}
	_, err = net.DefaultResolver.LookupHost(ctx, other)
	return err == nil
}
