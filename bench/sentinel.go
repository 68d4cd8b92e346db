package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	sentinelCount   = 3
	sentinelTimeout = 45 * time.Second
	sentinelTries   = 5 // a stall of the machine can cause a failover of its own
)

func sentinelCrash(r *rig) (outcome, error) {
	return sentinelTrial(r, time.Second, func(f *fleet, _ *server) error { return f.primary.cmd.Process.Kill() })
}

// sentinelPlanned leaves the primary the default time to answer, because the handover pauses it.
func sentinelPlanned(r *rig) (outcome, error) {
	return sentinelTrial(r, 30*time.Second, func(_ *fleet, sentinel *server) error {
		_, err := sentinel.control.do("SENTINEL", "FAILOVER", "main", "COORDINATED")
		return err
	})
}

// sentinelTrial measures the milliseconds from cause to the first write on the new primary.
// Each round has new servers and Sentinels, all of one kind.
func sentinelTrial(r *rig, downAfter time.Duration, cause func(f *fleet, sentinel *server) error) (outcome, error) {
	var figures [2][]float64
	err := inTurns(r.opts.rounds, func(who int) (err error) {
		for range sentinelTries {
			var took time.Duration
			if took, err = r.underSentinels(who, downAfter, cause); err == nil {
				figures[who] = append(figures[who], took.Seconds()*1000)
				slices.Sort(figures[who])
				break
			}
			fmt.Fprintf(os.Stderr, "%s: this round does not count: %v\n", r.makers[who].name, err)
		}
		return err
	})
	if err != nil {
		return outcome{}, err
	}
	return medians(figures), nil
}

func (r *rig) underSentinels(who int, downAfter time.Duration, cause func(f *fleet, sentinel *server) error) (time.Duration, error) {
	f, err := r.startFleet(who, r.all, r.all, 1)
	if err != nil {
		return 0, err
	}
	defer f.stop()
	var sentinels []*server
	for i := range sentinelCount {
		s, err := f.startSentinel(i, downAfter)
		if err != nil {
			return 0, err
		}
		defer s.stop()
		sentinels = append(sentinels, s)
	}
	complete := fmt.Sprintf("status=ok,address=%s,slaves=1,sentinels=%d", f.primary.addr, sentinelCount)
	if err := awaitReplies(sentinels, complete, "INFO", "sentinel"); err != nil {
		return 0, err
	}
	if err := awaitReplies(sentinels, "master-link-status\r\n$2\r\nok", "SENTINEL", "REPLICAS", "main"); err != nil {
		return 0, err
	}
	time.Sleep(time.Second / 2) // until they have connected to each other
	begin := time.Now()
	if err := cause(f, sentinels[0]); err != nil {
		return 0, err
	}
	_, port, _ := net.SplitHostPort(f.replicas[0].addr)
	if err := awaitReplies(sentinels, port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"); err != nil {
		return 0, err
	}
	err = awaitReplies(f.replicas, "+OK", "SET", "key", "value")
	return time.Since(begin), err
}

func (f *fleet) startSentinel(i int, downAfter time.Duration) (*server, error) {
	host, port, _ := net.SplitHostPort(f.primary.addr)
	file := filepath.Join(f.primary.dir, fmt.Sprint("sentinel", i, ".conf"))
	text := fmt.Sprintf("sentinel monitor main %s %s 2\nsentinel down-after-milliseconds main %d\nsentinel failover-timeout main 5000\n",
		host, port, downAfter.Milliseconds())
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return nil, err
	}
	m := f.maker
	m.command = slices.Concat(m.command, []string{file, "--sentinel"})
	return m.start()
}

// awaitReplies repeats a command until each server's reply contains want. It connects again
// after an error, because a failover disconnects all clients.
func awaitReplies(servers []*server, want string, command ...string) error {
	for begin := time.Now(); len(servers) > 0; {
		s := servers[0]
		switch r, err := s.control.do(command...); {
		case strings.Contains(string(r.Raw), want):
			servers = servers[1:]
		case time.Since(begin) > sentinelTimeout:
			return fmt.Errorf("no %q in the reply to %s within %v", want, command, sentinelTimeout)
		case err != nil:
			s.control.close()
			if err := s.awaitPong(begin); err != nil {
				return err
			}
		default:
			time.Sleep(pollEvery)
		}
	}
	return nil
}
