package move

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"sigrun/internal/clock"
	"sigrun/internal/move/remote"
	"sigrun/internal/move/verify"
)

// job is what all steps share: the options, and a connection to each server.
type job struct {
	verify.Pair
	options  Options
	canFence bool // the source allows it
}

func newJob(o Options) *job {
	return &job{options: o, Pair: verify.Pair{
		Source: &remote.Conn{Endpoint: o.Source.Endpoint, Timeout: o.Timeout},
		Target: &remote.Conn{Endpoint: o.Target.Endpoint, Timeout: o.Timeout},
	}}
}

func (j *job) close() {
	j.Source.Close()
	j.Target.Close()
}

func (j *job) say(step Step, format string, args ...any) {
	j.options.Report(Event{Step: step, Message: fmt.Sprintf(format, args...)})
}

// meter returns a function that reports progress at most once a second. It estimates the time
// left from how fast done approaches total, in any unit.
func (j *job) meter(step Step) func(p Progress, done, total int64) {
	began := clock.Real.Mono()
	shown := began
	return func(p Progress, done, total int64) {
		now := clock.Real.Mono()
		if done <= 0 {
			began = now
		} else if done < total {
			p.SecondsLeft = int64(math.Ceil(time.Duration(now-began).Seconds() * float64(total-done) / float64(done)))
		}
		if now-shown >= int64(time.Second) {
			shown = now
			j.options.Report(Event{Step: step, Progress: &p})
		}
	}
}

// compare compares the servers and shows its progress.
func (j *job) compare(ctx context.Context) (*verify.Result, error) {
	info, err := j.Source.Info(ctx, "keyspace")
	if err != nil {
		return nil, err
	}
	total, show := info.Keys(), j.meter(Verifying)
	if sample := int64(j.options.Sample); sample > 0 && sample < total {
		j.say(Verifying, "Comparing a sample of the %d keys.", total)
		total = sample
	}
	return j.Compare(ctx, j.options.Sample, func(keys int64) { show(Progress{Keys: keys, TotalKeys: max(keys, total)}, keys, total) })
}

// judge reports a result, and returns ErrDifferent if it shows a difference.
func (j *job) judge(step Step, result verify.Result) error {
	j.options.Report(Event{Step: step, Result: &result})
	if result.Differs() {
		return ErrDifferent
	}
	return nil
}

type setting struct{ name, value string }

// changes sets settings of a server and remembers their earlier values.
type changes struct {
	conn    *remote.Conn
	earlier []setting
}

// set leaves alone what already has the wanted value.
func (c *changes) set(ctx context.Context, settings ...setting) error {
	for _, s := range settings {
		r, err := c.conn.Do(ctx, "CONFIG", "GET", s.name)
		if err != nil {
			return err
		}
		was := r.At(1)
		if was.Text == s.value || was.Nil && s.value == "no" { // a build without TLS lacks its settings
			continue
		}
		// Not interruptible, or it could arrive after the command that undoes it.
		_, err = c.conn.Do(context.WithoutCancel(ctx), "CONFIG", "SET", s.name, s.value)
		if !remote.Refused(err) {
			c.earlier = append(c.earlier, setting{s.name, was.Text})
		}
		if err != nil {
			return fmt.Errorf("cannot set %s: %w", s.name, err)
		}
	}
	return nil
}

// undo restores the earlier values, even if ctx has ended.
func (c *changes) undo(ctx context.Context) (err error) {
	for _, s := range c.earlier {
		c.conn.Close() // it may have broken since its last use
		if _, failed := c.conn.Do(context.WithoutCancel(ctx), "CONFIG", "SET", s.name, s.value); failed != nil {
			err = errors.Join(err, fmt.Errorf("cannot restore %s: %w", s.name, failed))
		}
	}
	c.earlier = nil
	return err
}

// loginTo returns the settings that a replica needs to connect to primary.
func loginTo(primary Side) []setting {
	password := primary.Password
	if primary.User != "" && password == "" {
		password = "nopass" // a replica logs in only if it has a password, and such a user takes any
	}
	return []setting{{"masteruser", primary.User}, {"masterauth", password}, {"tls-replication", yesNo(primary.TLS != nil)}}
}
