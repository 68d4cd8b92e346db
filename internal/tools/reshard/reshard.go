// Package reshard is "sigrun quorum shards": it makes a cluster of groups match a list of groups, and waits for that.
//
// It keeps no state. Each round reads the coordinator's map and asks for what is missing, so a run can be stopped and
// repeated at any time. The coordinator moves the slots, also after the run has ended.
package reshard

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

const pollInterval = 200 * time.Millisecond

// Job describes the cluster that the user wants.
type Job struct {
	Groups     []Group         // at least one; the first is the coordinator
	AddOnly    bool            // keep the shards that are not in Groups
	RemoveOnly bool            // add no group, and create no cluster
	Login      client.Endpoint // for all members; its address is ignored
	Out        report.Printer  // gets what is about to change, and the progress

	// Surplus, unless empty, is a host name that exists in DNS as long as any surplus group does. Without that name the
	// job is done, even if the coordinator does not answer. It needs RemoveOnly.
	Surplus string
}

// errWrongList marks the mistakes in Job.Groups that only the cluster can reveal.
var errWrongList = errors.New("wrong list of groups")

// Run returns nil when the cluster matches. It fails if the cluster refuses a change for good, or if ctx ends.
func (j Job) Run(ctx context.Context) error {
	r := &run{Job: j, announced: map[string]bool{}}
	meter := j.Out.Meter("", report.Keys, 0)
	ticker := clock.NewTicker(pollInterval)
	defer ticker.Stop()
	status := "the coordinator has not answered"
	for {
		err := r.round(ctx)
		switch {
		case err == nil || j.isFinal(err):
			return err
		case ctx.Err() != nil:
			return fmt.Errorf("%w (%s). The cluster goes on with any change that it has accepted",
				context.Cause(ctx), status)
		}
		status = err.Error()
		meter.Set(report.Progress{WaitingFor: "the cluster: " + status})
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

func (j Job) isFinal(err error) bool {
	if remote.Refused(err, notSharded...) {
		return !j.AddOnly // the chart's Job runs while the members restart with their new settings
	}
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return isUntrusted || errors.Is(err, errWrongList) || errors.Is(err, errSuperseded) ||
		errors.Is(err, errLogin) || remote.Refused(err, refusals...)
}

// run is a Job, and what it has seen and printed.
type run struct {
	Job
	placed    []client.Shard // the listed shards that were to have slots in the last round
	announced map[string]bool
}

// round asks for the changes that the map lacks. It returns nil if the job is done, and otherwise what is in the way.
func (r *run) round(ctx context.Context) error {
	list, err := r.Groups[0].list(ctx, r.Login)
	switch {
	case r.isSurplusGone(ctx, list):
		r.announce(r.Surplus + " does not exist, so there is no shard to remove.")
		return nil
	case err != nil:
		return err
	case list.Cluster == "" && r.RemoveOnly:
		r.announce("There is no cluster, and so no shard to remove.")
		return nil
	case list.Cluster != "" && list.ThisShard != client.CoordinatorShard:
		return fmt.Errorf("%w: the first must be the coordinator, which is at %s", errWrongList,
			strings.Join(list.Shards[0].Members, ","))
	}

	d, err := r.compare(ctx, list)
	if err == nil {
		err = r.checkSuperseded(d)
	}
	switch {
	case err != nil:
		return err
	case len(d.missing) > 0 || list.Cluster == "":
		return r.add(ctx, d.missing) // add first, so that new shards can take the removed shards' data
	case slices.ContainsFunc(d.surplus, isStaying):
		return r.remove(ctx, d.surplus)
	case len(d.surplus) > 0:
		return errors.New(progress(list))
	case r.RemoveOnly:
		r.announce("No shard is left to remove.")
	case list.SlotsToMove > 0 || list.Move != nil || slices.ContainsFunc(d.wanted, isUnsettled):
		return errors.New(progress(list))
	default:
		r.announce("The cluster is ready: " + slotCounts(list) + ".")
	}
	return nil
}

// difference is how a cluster differs from the job.
type difference struct {
	wanted  []client.Shard
	surplus []client.Shard // to be removed
	missing []Group        // to be added, or to be taken back
}

func (r *run) compare(ctx context.Context, list *client.ShardList) (d difference, err error) {
	listed := map[int64]Group{client.CoordinatorShard: r.Groups[0]}
	var unknown error // set if a group could not be identified
	for _, group := range r.Groups[1:] {
		id, err := r.identify(ctx, group, list)
		switch {
		case err != nil:
			unknown = err
		case id == 0:
			d.missing = append(d.missing, group)
		case listed[id] != nil:
			return d, fmt.Errorf("%w: %s and %s are members of one group. Join them with a comma", errWrongList,
				listed[id][0], group[0])
		default:
			listed[id] = group
		}
	}
	for _, shard := range list.Shards {
		switch group := listed[shard.ID]; {
		case group != nil && shard.State == "draining":
			d.missing = append(d.missing, group)
		case group != nil:
			d.wanted = append(d.wanted, shard)
		case !r.AddOnly:
			d.surplus = append(d.surplus, shard)
		}
	}
	if r.RemoveOnly {
		d.missing = nil
	}
	if r.RemoveOnly && len(d.surplus) == 0 {
		return d, nil // groups that are yet to be added need not exist
	}
	return d, unknown
}

// identify returns the ID of the shard that a group is, or 0. A group that the map does not name is asked itself. The
// user may have written localhost for 127.0.0.1, and that must not drain the shard.
func (r *run) identify(ctx context.Context, group Group, list *client.ShardList) (id int64, err error) {
	if i := slices.IndexFunc(list.Shards, group.is); i >= 0 {
		return list.Shards[i].ID, nil
	}
	own, err := group.list(ctx, r.Login)
	if err != nil {
		return 0, err
	}
	isInMap := slices.ContainsFunc(list.Shards, func(s client.Shard) bool { return s.ID == own.ThisShard })
	if own.Cluster == list.Cluster && isInMap {
		return own.ThisShard, nil
	}
	return 0, nil
}

func isUnsettled(s client.Shard) bool { return s.State != "active" }

// isStaying reports whether a shard has yet to be told to leave. The state of one that is down hides that it drains.
func isStaying(s client.Shard) bool { return s.State == "active" || s.Goal > 0 }

// errAccepted is the outcome of a round that has changed the map.
var errAccepted = errors.New("the coordinator has accepted the change")

func (r *run) add(ctx context.Context, groups []Group) error {
	if r.AddOnly && len(groups) == 0 {
		switch isSingle, err := r.servesAllSlots(ctx, r.Groups[0]); {
		case err != nil:
			return err
		case isSingle:
			r.announce("The group serves all slots, and there is no other to add.")
			return nil
		}
	}
	command := []string{"QUORUM", "SHARD", "ADD"}
	for _, group := range groups {
		r.announce(fmt.Sprintf("Adding the group of %s.", group[0].Client()))
		command = append(command, group[0].String())
	}
	_, err := r.Groups[0].do(ctx, r.Login, command...)
	return cmp.Or(err, errAccepted)
}

func (r *run) remove(ctx context.Context, surplus []client.Shard) error {
	for _, shard := range surplus {
		if !isStaying(shard) {
			continue
		}
		r.announce(fmt.Sprintf("Removing shard %d (%s), which is not in the list. Its keys move to the other shards. "+
			"QUORUM SHARD ADD takes it back.", shard.ID, strings.Join(shard.Members, ",")))
		if _, err := r.Groups[0].do(ctx, r.Login, "QUORUM", "SHARD", "REMOVE", shard.Members[0]); err != nil {
			return err
		}
	}
	return errAccepted
}
