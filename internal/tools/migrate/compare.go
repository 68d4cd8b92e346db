package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// Verify compares the data of two deployments. A node stands for its whole cluster, unless both nodes belong to the
// same shard. Verify returns nil if the data is equal, and ErrDifferent, ErrIncomplete or ErrBusy if the comparison ran
// but could not show that.
func Verify(ctx context.Context, o Options) error {
	j := newJob(o)
	defer j.close()
	if err := j.findShardOrAll(ctx); err != nil {
		return err
	}
	if err := j.checkDistinct(); err != nil {
		return err
	}

	c, err := j.compare(ctx, j.pairs())
	if err == nil && o.Pause {
		err = c.decideBusyInPause(ctx, o)
	}
	// A slot that has moved explains both redirections and missing keys, so those errors come first.
	if err := cmp.Or(j.source.recheckSlots(ctx), j.target.recheckSlots(ctx), err); err != nil {
		return err
	}
	result := c.total()
	j.findOtherDatabases(result.Gaps)
	for _, p := range j.source.primaries {
		modules, err := listModules(ctx, p.Conn)
		if err != nil {
			return err
		}
		addUnknownModules(result.Gaps, modules)
	}
	if err := j.reportResult(Verifying, *result); err != nil {
		return err
	}
	if result.Busy > 0 {
		return ErrBusy
	}
	if result.Keys() == 0 && !o.Selection.IsAll() {
		return remote.Markf(ErrIncomplete, "neither side has keys %v", j.options.Selection)
	}
	j.say(Done, "No differences. %s Source: %s. Target: %s.%s",
		j.describeResult(result), j.source.scope(), j.target.scope(), j.describeAccepted())
	return nil
}

// findShardOrAll makes each address the only primary of its side if both belong to one shard of a cluster. That needs
// no other shard to be up. Otherwise it finds both deployments.
func (j *job) findShardOrAll(ctx context.Context) error {
	for _, s := range j.sides() {
		p, err := s.FindAlone(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", s.role, err)
		}
		s.add(p)
	}
	src, dst := j.source.primaries[0], j.target.primaries[0]
	if !sameShard(src.info, dst.info) {
		return j.find(ctx)
	}
	slots, err := slotsOfShard(ctx, src.Conn)
	src.slots, dst.slots = slots, slots
	return err
}

// slotsOfShard returns the slots of a cluster node's shard.
func slotsOfShard(ctx context.Context, node *remote.Conn) (*hashslot.SlotSet, error) {
	info, err := node.Info(ctx, "default")
	if err != nil {
		return nil, err
	}
	table, err := deployment.ClusterNodes(ctx, node.Addr, node.Do)
	if err != nil {
		return nil, err
	}
	if len(table.Myself().Open) > 0 || info.Int("shard_open_move") != 0 {
		return nil, errors.New("slots are moving; try again when they have finished")
	}
	return deployment.SlotsOfShard(table), nil
}

// recheckSlots returns an error if the slots of a cluster have moved since findShardOrAll.
func (s *side) recheckSlots(ctx context.Context) error {
	if s.found != nil {
		if !s.found.IsCluster() {
			return nil
		}
		return s.recheck(ctx)
	}
	node := s.primaries[0]
	slots, err := slotsOfShard(ctx, node.Conn)
	if err == nil && *slots != *node.slots {
		err = errors.New("slots moved during the run; try again")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.role, err)
	}
	return nil
}

// scope returns a phrase that says what the side's primaries cover.
func (s *side) scope() string {
	if s.found != nil {
		return s.found.String()
	}
	return fmt.Sprintf("only %s, with %s", s.Addr, deployment.DescribeSlots(s.primaries[0].slots))
}

// checkDistinct fails if a server is on both sides.
func (j *job) checkDistinct() error {
	for _, p := range j.pairs() {
		switch {
		case !sameServer(p.from.info, p.to.info) && p.from.Addr != p.to.Addr:
		case len(j.source.primaries) == 1:
			return errors.New("the source and the target are the same server")
		default:
			return errors.New("both URLs lead to the same cluster, but not to a primary and its replica")
		}
	}
	return nil
}

// comparison is the result for each pair.
type comparison struct {
	pairs   []pair
	results []*verify.Result
}

// compare compares the pairs, and shows its progress.
func (j *job) compare(ctx context.Context, pairs []pair) (*comparison, error) {
	var total int64
	for _, p := range j.source.primaries {
		info, err := p.Info(ctx, "keyspace")
		if err != nil {
			return nil, err
		}
		total += j.options.Selection.MaxKeys(info)
	}
	sample := j.options.Sample
	if sample > 0 && int64(sample) < total {
		j.say(Verifying, "Comparing a sample of the %d keys.", total)
		total = int64(sample)
		// A pair keeps only those of its random keys that are in its slots, so each primary yields about one share.
		shares := len(j.source.primaries)
		sample = (sample + shares - 1) / shares
	}

	c := &comparison{pairs: pairs, results: make([]*verify.Result, len(pairs))}
	var compared atomic.Int64
	err := j.showKeys(Verifying, &compared, total, func() error {
		return deployment.Each(ctx, j.source.primaries, func(ctx context.Context, _ int, from *server) error {
			return c.compareKeysOf(ctx, from, sample, func(keys int64) { compared.Add(keys) })
		})
	})
	j.close()
	for i, p := range pairs {
		if err == nil {
			err = p.CompareDefinitions(ctx, c.results[i])
		}
		if err == nil && j.options.WholeSource {
			err = findMissingFunctions(ctx, p.Source, p.Target, c.results[i].Gaps)
		}
	}
	return c, err
}

// compareKeysOf compares the pairs of one primary of the source in turn, which bounds the load on that primary.
func (c *comparison) compareKeysOf(ctx context.Context, from *server, sample int, progress func(int64)) (err error) {
	for i, p := range c.pairs {
		if p.from != from {
			continue
		}
		p.Target = p.Target.Clone() // other primaries may be compared with the same target
		c.results[i], err = p.CompareKeys(ctx, sample, progress)
		p.Target.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) total() *verify.Result {
	sum := &verify.Result{Gaps: verify.Gaps{}, Definitions: map[string]string{}}
	for _, r := range c.results {
		sum.Add(r)
	}
	return sum
}

// decideBusyInPause decides the keys that were too busy to compare. It pauses one primary at a time.
func (c *comparison) decideBusyInPause(ctx context.Context, o Options) error {
	for i, p := range c.pairs {
		var err error
		if o.WritersStopped { // perhaps by CLIENT PAUSE, which the end of our own pause would lift
			err = p.DecideBusy(ctx, c.results[i])
		} else {
			err = p.DecideBusyInPause(ctx, c.results[i], o.MaxPause)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// decideBusyKeys completes a comparison, and reports its result again.
func (j *job) decideBusyKeys(ctx context.Context, c *comparison) error {
	if c.total().Busy == 0 {
		return nil
	}
	if !j.options.WritersStopped {
		j.say(CuttingOver, "Pausing writes to compare the busy keys.")
	}
	if err := c.decideBusyInPause(ctx, j.options); err != nil {
		return err
	}
	result := c.total()
	if err := j.reportResult(CuttingOver, *result); err != nil || result.Busy == 0 {
		return err
	}
	var keys []string
	for _, e := range result.BusyKeys {
		keys = append(keys, e.String())
	}
	return j.reportBusy(CuttingOver, keys)
}

func (j *job) reportBusy(step Step, keys []string) error {
	const text = "The copy may be incomplete, because keys keep changing (%s). --exclude leaves keys out."
	return j.reportGaps(step, verify.Gaps{"busy-keys": fmt.Sprintf(text, listSome(keys))})
}
