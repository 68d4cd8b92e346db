package shadow

import (
	"context"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/remote"
)

// Bounds on the work of an old server.
const (
	maxBatch      = 128     // reads in a pipeline
	maxBatchBytes = 1 << 20 // memory of the keys that the unbounded reads of a pipeline use
	restFactor    = 4       // the rest after a pipeline, in multiples of the time that the pipeline took
)

// route is where a read goes.
type route struct{ db, node int }

// byRoute groups reads, which may then share a pipeline.
func byRoute(reads []*call) map[route][]*call {
	groups := map[route][]*call{}
	for _, c := range reads {
		to := route{c.DB, c.node}
		groups[to] = append(groups[to], c)
	}
	return groups
}

// result is what came of repeating a read once.
type result struct {
	*call
	skipped  string // why the answers are missing or of no use, or ""
	old, new answer
}

// compare repeats reads for the first time. Those with unequal answers become suspects.
func (s *sampler) compare(ctx context.Context, reads []*call) error {
	for to, group := range byRoute(reads) {
		results, err := s.repeat(ctx, to, group)
		if err != nil {
			return err
		}
		for _, r := range results {
			switch {
			case r.skipped != "":
				s.tally.count(r.call, skip(r.skipped), 1)
			case mismatch(r.call, r.old, r.new, s.skew(to)) == "":
				s.tally.count(r.call, equalOutcome(r), 1)
			default:
				s.suspect(r)
			}
		}
	}
	return nil
}

func equalOutcome(r result) outcome {
	if isEmpty(r.call, r.old.Reply) {
		return outcome{kind: equalAndEmpty}
	}
	return outcome{kind: equal}
}

// skew returns how far apart the clocks of the two servers are.
func (s *sampler) skew(to route) time.Duration {
	return (time.Duration(s.old.Now()-s.new[to.node].Now()) * time.Millisecond).Abs()
}

// repeat runs reads with the same route on both sides, and returns a result for each, in any order.
func (s *sampler) repeat(ctx context.Context, to route, reads []*call) (results []result, err error) {
	if err := s.old.Select(ctx, to.db); err != nil {
		return nil, err
	}
	if err := s.new[to.node].Select(ctx, s.Selection.TargetOf(to.db)); err != nil {
		return nil, err
	}
	for chunk := range slices.Chunk(reads, maxBatch) {
		batches, skipped, err := s.plan(ctx, chunk)
		if err != nil {
			return nil, err
		}
		results = append(results, skipped...)
		for _, batch := range batches {
			answered, err := s.askBoth(ctx, s.new[to.node], batch)
			if err != nil {
				return nil, err
			}
			results = append(results, answered...)
		}
	}
	return results, nil
}

// plan divides reads into batches by the size of their keys, and skips the reads that are too much for one batch.
func (s *sampler) plan(ctx context.Context, reads []*call) (batches [][]*call, skipped []result, err error) {
	sizes, err := s.measure(ctx, reads)
	if err != nil {
		return nil, nil, err
	}
	var room int64
	for i, c := range reads {
		if sizes[i] < 0 {
			skipped = append(skipped, result{call: c, skipped: oldRefuses})
			continue
		}
		if sizes[i] > maxBatchBytes {
			skipped = append(skipped, result{call: c, skipped: tooLarge})
			continue
		}
		if len(batches) == 0 || sizes[i] > room {
			batches = append(batches, nil)
			room = maxBatchBytes
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], c)
		room -= sizes[i]
	}
	return batches, skipped, nil
}

// measure returns how many bytes each read may have to visit: 0 if it is bounded, and -1 if the server will not say.
func (s *sampler) measure(ctx context.Context, reads []*call) (sizes []int64, err error) {
	var questions []remote.Command
	var askers []int // for each question, an index in reads
	for i, c := range reads {
		if c.isBounded() {
			continue
		}
		for _, key := range c.keys {
			questions = append(questions, remote.Command{"MEMORY", "USAGE", key})
			askers = append(askers, i)
		}
	}
	sizes = make([]int64, len(reads))
	if len(questions) == 0 {
		return sizes, nil
	}

	began := clock.Real.Mono()
	replies, err := s.old.Pipeline(ctx, questions...)
	rest(ctx, clock.Real.Mono().Sub(began))
	for j, reply := range replies {
		if i := askers[j]; reply.Err != nil || sizes[i] < 0 {
			sizes[i] = -1
		} else {
			sizes[i] += reply.Int()
		}
	}
	return sizes, err
}

// rest leaves the old server to its clients. The slower it has answered, the longer.
func rest(ctx context.Context, took time.Duration) { clock.SleepContext(ctx, restFactor*took) }

// passingErrors are replies that tell of a server's state or of this tool's rights, and not of the read.
var passingErrors = []string{"LOADING", "BUSY", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN", "MOVED", "ASK", "NOPERM"}

// askBoth runs a batch on the old server and then on the new one.
func (s *sampler) askBoth(ctx context.Context, new *remote.Conn, batch []*call) ([]result, error) {
	oldAnswers, oldTimes, err := ask(ctx, s.old, batch)
	if err != nil {
		return nil, err
	}
	newAnswers, newTimes, err := ask(ctx, new, batch)
	if err != nil {
		return nil, err
	}
	s.tally.addLatency(oldTimes.first, newTimes.first)
	rest(ctx, oldTimes.all)

	results := make([]result, len(batch))
	for i, c := range batch {
		r := result{call: c, old: oldAnswers[i], new: newAnswers[i]}
		if r.old.Err != nil && !isWrongType(r.old.Err) {
			r.skipped = oldRefuses
		} else if remote.Refused(r.new.Err, passingErrors...) {
			r.skipped = newIsAway
		}
		results[i] = r
	}
	return results, nil
}

// roundTrips is how long a server took for the first read of a batch, and for all of them.
type roundTrips struct{ first, all time.Duration }

// ask sends the first read alone, to measure its latency, and the others in a pipeline.
func ask(ctx context.Context, conn *remote.Conn, batch []*call) (answers []answer, times roundTrips, err error) {
	for i, part := range [][]*call{batch[:1], batch[1:]} {
		if len(part) == 0 {
			break
		}
		var commands []remote.Command
		for _, c := range part {
			commands = append(commands, c.command())
		}
		began := clock.Real.Mono()
		replies, err := conn.Pipeline(ctx, commands...)
		if err != nil {
			return nil, times, err
		}
		received := clock.Real.Mono()
		times.all += received.Sub(began)
		if i == 0 {
			times.first = times.all
		}
		for j, reply := range replies {
			answers = append(answers, newAnswer(part[j], reply, received))
		}
	}
	return answers, times, nil
}
