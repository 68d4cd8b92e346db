package migrate

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/copier"
	"sigrun/internal/tools/migrate/remote"
)

// streamProof is for a copier that reads the replication stream. That misses no write, so one comparison is enough as
// long as nobody else changes the target. The cutover then only has to wait for the end of the stream.
type streamProof struct {
	*liveCopy
	comparison *comparison
	baselines  []baseline // one for each primary of the target
}

// baseline says how many writes a primary of the target may have counted when the copier last started.
type baseline struct {
	term   string           // changes when the server has restarted, or has been a replica meanwhile
	writes map[string]int64 // as from countWrites
}

func termOf(info client.Info) string {
	return info["run_id"] + info["master_replid"] + info["quorum_term"]
}

// prepare sets the baselines. After an interruption it checks the earlier ones, because a copy that starts over would
// delete what clients have written.
func (s *streamProof) prepare(ctx context.Context) error {
	baselines := make([]baseline, len(s.target.primaries))
	for i, p := range s.target.primaries {
		b := &baselines[i]
		b.term = termOf(p.info)
		var err error
		if i < len(s.baselines) && s.baselines[i].term == b.term {
			b.writes, err = s.checkWrites(ctx, i)
		} else {
			b.writes, err = countWrites(ctx, p.Conn)
		}
		if err != nil {
			return err
		}
	}
	s.baselines = baselines
	return nil
}

// countWrites returns how often a server has run each command that writes keys, by the command's name in lower case.
func countWrites(ctx context.Context, server *remote.Conn) (map[string]int64, error) {
	info, err := server.Info(ctx, "commandstats")
	writes := map[string]int64{}
	for name, calls := range remote.Calls(info) {
		container, subcommand, _ := strings.Cut(name, "|")
		spec := command.Select(builtin.CommandsByName()[container], [][]byte{[]byte(container), []byte(subcommand)})
		isDefinition := container == "function" || strings.HasPrefix(container, "ft.") // copyDefinitions mends those
		if spec != nil && spec.Is(command.Write) && !isDefinition {
			writes[container] += calls
		}
	}
	return writes, err
}

// check fails if anything but the copier can have changed the target.
func (s *streamProof) check(ctx context.Context) error {
	for i, p := range s.target.primaries {
		if _, err := s.checkWrites(ctx, i); err != nil {
			return err
		}
		if err := s.checkImportMode(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// checkWrites fails if a primary of the target has run more writes than the copier has sent. It returns how many of
// each the primary may have run.
func (s *streamProof) checkWrites(ctx context.Context, primary int) (allowed map[string]int64, err error) {
	if !s.options.Selection.IsAll() { // other applications may use the target
		return nil, nil
	}
	p := s.target.primaries[primary]
	writes, err := countWrites(ctx, p.Conn)
	allowed = s.copier.Sent(primary) // read second, so that it includes all that the server has counted
	for name, calls := range s.baselines[primary].writes {
		allowed[name] += calls
	}
	for name, calls := range writes {
		if calls > allowed[name] {
			return nil, fmt.Errorf("a client has written to the target, with %s on %s; "+
				"keep applications off it until the cutover", strings.ToUpper(name), p.Addr)
		}
	}
	return allowed, err
}

func (s *streamProof) checkImportMode(ctx context.Context, p *server) error {
	if !s.replays {
		return nil
	}
	mode, err := p.Do(ctx, "CONFIG", "GET", importMode)
	if err == nil && mode.At(1).Text != "yes" {
		return fmt.Errorf("%w, because %s has left %s", copier.ErrStartOver, p.Addr, importMode)
	}
	return err
}

func (s *streamProof) compare(ctx context.Context) (err error) {
	s.say(Copying, "Copying the snapshots of %s.", describePrimaries(s.source))
	began := clock.Real.Mono()
	if err := s.awaitData(ctx); err != nil {
		return err
	}
	took := clock.Real.Mono().Sub(began).Round(time.Millisecond)
	s.say(Copying, "The target has the data after %v, and follows new writes.", took)
	if _, err := s.copyDefinitions(ctx, Copying); err != nil {
		return err
	}

	pairs := s.pairs()
	for i, p := range pairs {
		pairs[i].AwaitCopy = func(ctx context.Context, keys []string) error {
			return s.copier.CatchUpKeys(ctx, p.index, keys)
		}
	}
	s.comparison, err = s.job.compare(ctx, pairs)
	// A failover explains both errors and differences, so it comes first.
	if failure := cmp.Or(s.copier.Err(), s.recheck(ctx)); failure != nil {
		return failure
	}
	if err != nil {
		return err
	}
	err = s.reportResult(Verifying, *s.comparison.total())
	if refusal := s.copier.Stats().RuleRefusal; err != nil && refusal != nil {
		return fmt.Errorf("%w: %v", err, refusal)
	}
	return err
}

// awaitData waits until the copier has caught up, and shows its progress.
func (s *streamProof) awaitData(ctx context.Context) error {
	copied := func() (keys, bytes int64) {
		stats := s.copier.Stats()
		return stats.Keys, stats.Bytes
	}
	total := s.source.sum(s.options.Selection.MaxKeys)
	return s.showProgress(Copying, total, copied, func() error { return s.copier.CatchUp(ctx) })
}

func (s *streamProof) beforeFence(ctx context.Context) error {
	if err := s.decideBusyKeys(ctx, s.comparison); err != nil {
		return err
	}
	return s.copier.CatchUp(ctx) // this keeps the pause short
}

func (s *streamProof) behindFence(ctx context.Context) error { return s.copier.CatchUp(ctx) }

func (s *streamProof) summary() string { return s.describeResult(s.comparison.total()) }
