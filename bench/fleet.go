package main

import (
	"fmt"
	"net"
	"slices"
	"time"
)

// replicationArgs go to both kinds of server. No sync waits for further replicas, and no
// replica is dropped for lagging.
var replicationArgs = []string{"--dual-channel-replication-enabled", "yes", "--repl-diskless-sync-delay", "0",
	"--client-output-buffer-limit", "replica 0 0 0"}

// fleet is a primary and its replicas, all of one kind.
type fleet struct {
	maker    maker
	primary  *server
	replicas []*server
}

// startFleet starts a primary on some cores, and n replicas on others. The caller stops it.
func (r *rig) startFleet(who int, primaryCores, replicaCores []int, n int) (f *fleet, err error) {
	f = &fleet{maker: *r.makers[who]}
	f.maker.cores = primaryCores
	if f.primary, err = f.maker.start(replicationArgs...); err != nil {
		return nil, err
	}
	f.maker.cores = replicaCores
	for i := 0; i < n && err == nil; i++ {
		_, err = f.addReplica()
	}
	if err == nil {
		err = f.catchUp()
	}
	if err != nil {
		f.stop()
		return nil, fmt.Errorf("%s: %w", f.maker.name, err)
	}
	return f, nil
}

// addReplica starts a server, and returns the time from REPLICAOF until its link is up.
func (f *fleet) addReplica(args ...string) (time.Duration, error) {
	s, err := f.maker.start(slices.Concat(replicationArgs, args)...)
	if err != nil {
		return 0, err
	}
	f.replicas = append(f.replicas, s)
	host, port, _ := net.SplitHostPort(f.primary.addr)
	begin := time.Now()
	if _, err := s.control.do("REPLICAOF", host, port); err != nil {
		return 0, err
	}
	err = s.awaitInfo("replication", "master_link_status", "up")
	return time.Since(begin), err
}

// catchUp returns when all replicas have applied everything that was written so far.
func (f *fleet) catchUp() error {
	if _, err := f.primary.control.do("INCR", "marker"); err != nil {
		return err
	}
	_, err := f.primary.control.do("WAIT", fmt.Sprint(len(f.replicas)), "0")
	return err
}

func (f *fleet) stopReplicas() {
	for _, s := range f.replicas {
		s.stop()
	}
	f.replicas = nil
}

func (f *fleet) stop() {
	f.stopReplicas()
	f.primary.stop()
}

// infoEvery is how often awaitInfo asks.
const infoEvery = 5 * time.Millisecond

// awaitInfo waits until a field of INFO has a value.
func (s *server) awaitInfo(section, field, want string) error {
	for begin := time.Now(); time.Since(begin) < replyTimeout; time.Sleep(infoEvery) {
		if got, err := s.control.info(section, field); err != nil || got == want {
			return err
		}
	}
	return fmt.Errorf("%s is not %s after %v", field, want, replyTimeout)
}

// fleetRounds limits -rounds, because a round with several servers takes long.
const fleetRounds = 3

// trial is a measurement on a fleet of each kind.
type trial struct {
	replicas int
	allCores bool                  // otherwise replicas share the generator's cores
	fill     func(s *server) error // may be nil
	measure  func(f *fleet) (float64, error)
}

// run lets the fleets take turns, and returns their figures in ascending order.
func (t trial) run(r *rig) (figures [2][]float64, err error) {
	primaryCores, replicaCores := r.server, r.client
	if t.allCores {
		primaryCores, replicaCores = r.all, r.all
	}
	var fleets [2]*fleet
	for who := range fleets {
		if fleets[who], err = r.startFleet(who, primaryCores, replicaCores, t.replicas); err != nil {
			return figures, err
		}
		defer fleets[who].stop()
		if t.fill != nil {
			if err := t.fill(fleets[who].primary); err != nil {
				return figures, err
			}
		}
		if err := fleets[who].catchUp(); err != nil {
			return figures, err
		}
	}
	err = inTurns(min(r.opts.rounds, fleetRounds), func(who int) error {
		figure, err := t.measure(fleets[who])
		if err != nil {
			return fmt.Errorf("%s: %w", r.makers[who].name, err)
		}
		figures[who] = append(figures[who], figure)
		slices.Sort(figures[who])
		return nil
	})
	return figures, err
}

// best is each kind's least figure.
func (t trial) best(r *rig) (outcome, error) {
	figures, err := t.run(r)
	if err != nil {
		return outcome{}, err
	}
	return outcome{peer: figures[peer][0], ours: figures[ours][0]}, nil
}

// median suits figures that noise can move either way. Its note gives their range.
func (t trial) median(r *rig) (outcome, error) {
	figures, err := t.run(r)
	if err != nil {
		return outcome{}, err
	}
	return medians(figures), nil
}

// medians takes figures in ascending order.
func medians(figures [2][]float64) outcome {
	p, o, n := figures[peer], figures[ours], len(figures[ours])
	return outcome{peer: p[n/2], ours: o[n/2],
		note: fmt.Sprintf("rounds %s–%s, %s–%s", number(p[0]), number(p[n-1]), number(o[0]), number(o[n-1]))}
}
