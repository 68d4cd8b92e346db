package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/gateway"
	"sigrun/internal/tools/migrate/definitions"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
	"sigrun/internal/tools/topology"
)

// Verify compares the data of two servers or clusters. A node stands for its whole cluster, unless both nodes belong
// to the same shard. Verify returns nil if the data is equal, and ErrDifferent, ErrIncomplete or ErrBusy if the
// comparison ran but could not show that.
func Verify(ctx context.Context, o Options) error {
	j := newJob(o)
	defer j.close()
	src, dst, err := j.identify(ctx)
	switch {
	case err != nil:
		return err
	case sameServer(src, dst):
		return errors.New("both URLs lead to the same server")
	}

	source, target := newDataset("source", j.Source, src), newDataset("target", j.Target, dst)
	defer source.gateway.Close()
	defer target.gateway.Close()
	for _, d := range []*dataset{source, target} {
		if err := d.findServers(ctx, j, sameShard(src, dst)); err != nil {
			return fmt.Errorf("%s: %w", d.role, err)
		}
	}
	result, err := compareDatasets(ctx, j, source, target)
	// A slot that has moved explains both redirections and missing keys, so those errors come first.
	if err := cmp.Or(source.recheck(ctx), target.recheck(ctx), err); err != nil {
		return err
	}
	if err := j.reportResult(Verifying, *result); err != nil {
		return err
	}
	if result.Busy > 0 {
		return ErrBusy
	}
	j.say(Done, "No differences. %s Source: %s. Target: %s.%s",
		j.describeResult(result), source.scope, target.scope, j.describeAccepted())
	return nil
}

// dataset is one side of a comparison.
type dataset struct {
	role    string       // "source" or "target"
	seed    *remote.Conn // to the server in the URL
	info    client.Info  // the seed's INFO
	gateway *gateway.Gateway

	servers []holder
	scope   string           // what the servers cover, as a phrase
	layout  *topology.Layout // nil unless the dataset is a whole cluster
}

// holder is a server with a part of a dataset.
type holder struct {
	search *definitions.Reader // has the connection, and caches a snapshot's definitions for all pairs
	slots  *hashslot.SlotSet
	info   client.Info
}

func newDataset(role string, seed *remote.Conn, info client.Info) *dataset {
	return &dataset{role: role, seed: seed, info: info, gateway: gateway.New(seed.Endpoint, clock.Real)}
}

// findServers fills in servers, scope and layout.
func (d *dataset) findServers(ctx context.Context, j *job, onlyShard bool) (err error) {
	switch {
	case !inCluster(d.info):
		d.servers, d.scope = []holder{{j.searchReader(d.seed), hashslot.All(), d.info}}, d.seed.Addr
	case onlyShard:
		slots, err := d.slotsOfShard(ctx)
		if err != nil {
			return err
		}
		d.servers = []holder{{j.searchReader(d.seed), slots, d.info}}
		d.scope = fmt.Sprintf("only %s, with %s", d.seed.Addr, topology.DescribeSlots(slots))
	default:
		if d.layout, err = topology.ReadLayout(ctx, d.gateway, ""); err != nil {
			return err
		}
		for _, owner := range d.layout.Owners {
			conn := &remote.Conn{Endpoint: owner.Endpoint, Timeout: d.seed.Timeout}
			d.servers = append(d.servers, holder{j.searchReader(conn), &owner.Slots, owner.Info})
		}
		d.scope = d.layout.String()
	}
	return nil
}

// slotsOfShard returns the slots of the seed's shard. It needs no other shard to be up.
func (d *dataset) slotsOfShard(ctx context.Context) (*hashslot.SlotSet, error) {
	table, err := topology.ClusterNodes(ctx, d.seed.Addr, d.seed.Do)
	if err != nil {
		return nil, err
	}
	if len(table.Myself().Open) > 0 || d.info.Int("shard_open_move") != 0 {
		return nil, errors.New("slots are moving; try again when they have finished")
	}
	return topology.SlotsOfShard(table), nil
}

// recheck returns an error if the dataset's slots have moved since findServers.
func (d *dataset) recheck(ctx context.Context) (err error) {
	if d.layout != nil {
		err = d.layout.Recheck(ctx)
	} else if inCluster(d.info) {
		err = d.recheckShard(ctx)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", d.role, err)
	}
	return nil
}

func (d *dataset) recheckShard(ctx context.Context) error {
	slots, err := d.slotsOfShard(ctx)
	if err == nil && *slots != *d.servers[0].slots {
		return errors.New("slots moved during the run; try again")
	}
	return err
}

// pairUp returns a pair for every two servers that share slots. Each slot of the source is in exactly one pair.
func pairUp(j *job, source, target *dataset) (pairs []verify.Pair, err error) {
	for _, s := range source.servers {
		unpaired := s.slots
		for _, t := range target.servers {
			if sameServer(s.info, t.info) {
				return nil, errors.New("both URLs lead to the same cluster, but not to a primary and its replica")
			}
			if !s.slots.Overlaps(t.slots) {
				continue
			}
			p := verify.Pair{
				Source: s.search.Conn, Target: t.search.Conn,
				SourceSearch: s.search, TargetSearch: t.search, Accepts: j.Accepts,
			}
			if inCluster(source.info) || inCluster(target.info) {
				p.Slots = s.slots.Intersect(t.slots)
			}
			pairs = append(pairs, p)
			unpaired = unpaired.Without(t.slots)
		}
		if !unpaired.Empty() {
			return nil, errors.New("the target lacks " + topology.DescribeSlots(unpaired))
		}
	}
	return pairs, nil
}

// compareDatasets compares one pair after the other, and adds up the results.
func compareDatasets(ctx context.Context, j *job, source, target *dataset) (*verify.Result, error) {
	pairs, err := pairUp(j, source, target)
	if err != nil {
		return nil, err
	}
	var total int64
	for _, s := range source.servers {
		total += s.info.Keys()
	}
	show := j.comparisonMeter(total)
	// A pair keeps only those of its random keys that are in its slots, so each server yields about one share.
	o, shares := j.options, len(source.servers)
	if int64(o.Sample) < total {
		o.Sample = (o.Sample + shares - 1) / shares
	}

	sum := &verify.Result{Gaps: verify.Gaps{}, Definitions: map[string]string{}}
	for _, p := range pairs {
		result, err := comparePair(ctx, p, o, func(keys int64) { show(sum.Keys() + keys) })
		if err != nil {
			return nil, err
		}
		sum.Add(result)
	}
	return sum, nil
}

// comparePair closes the pair's connections, because a server may drop those that idle during the other pairs.
func comparePair(ctx context.Context, p verify.Pair, o Options, progress func(keys int64)) (*verify.Result, error) {
	defer p.Source.Close()
	defer p.Target.Close()
	modules, err := listModules(ctx, p.Source)
	if err != nil {
		return nil, err
	}
	result, err := compareAll(ctx, p, o.Sample, progress)
	if err != nil {
		return nil, err
	}
	addUnknownModules(result.Gaps, modules)
	if o.Pause {
		err = p.DecideBusyInPause(ctx, result, o.MaxPause)
	}
	return result, err
}
