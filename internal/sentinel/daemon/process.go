package daemon

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sentinel/notifier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

const lookupTimeout = 5 * time.Second

// process is the System of a real Sentinel.
type process struct {
	opt     Options
	scripts *notifier.Queue
	saving  conf.File // the state being written; only the running save uses it

	ctx     context.Context // ends with Daemon.Close
	cancel  context.CancelFunc
	running sync.WaitGroup // all goroutines but those of scripts
}

func (p *process) Now() sentinel.Moment {
	return sentinel.Moment{Now: time.Duration(p.opt.Clock.Mono()), Wall: p.opt.Clock.Wall().Time()}
}

func (p *process) After(d time.Duration, f func()) (stop func()) {
	return clock.AfterFunc(p.opt.Clock, d, f)
}

func (p *process) Log(level logs.Level, text string) { p.opt.Logf(level, "%s", text) }

func (p *process) Publish(channel, message string) {
	p.opt.Events.Publish(pubsub.Channel, []byte(channel), []byte(message))
}

func (p *process) RunScript(argv []string, limits notifier.Limits) { p.scripts.Add(argv, limits) }

func (p *process) Exit(status int) { p.opt.Exit(status) }

func (p *process) Save(f conf.File, done func(err error)) {
	p.running.Go(func() { done(p.saveNow(f)) })
}

// saveNow rewrites the config file, with f in place of its "sentinel" lines.
func (p *process) saveNow(f conf.File) error {
	p.saving = f
	p.opt.BeforeSave()
	err := p.opt.Config.Rewrite()
	if failed, ok := errors.AsType[*config.RewriteError](err); ok {
		return saveError{failed.Err}
	}
	return err
}

// saveError words an error of the file system as Valkey's log does.
type saveError struct{ err error }

func (e saveError) Error() string { return vfs.Reason(e.err) }

func (e saveError) Unwrap() error { return e.err }

func (p *process) LookUp(host string, done func(ip string)) {
	p.running.Go(func() {
		ip := lookUp(p.ctx, host)
		if ip == "" && p.ctx.Err() == nil {
			p.opt.Logf(logs.Warning, "Failed to resolve hostname '%s'", host)
		}
		done(ip)
	})
}

// lookUpPrimaries returns the addresses of the primaries that have names, so that even the first client gets an
// address. It has "" for a name that does not resolve.
func lookUpPrimaries(groups []conf.Group) map[string]string {
	var mu sync.Mutex
	var lookups sync.WaitGroup
	resolved := map[string]string{}
	for _, g := range groups {
		if wire.IsIP(g.Primary.Host) {
			continue
		}
		lookups.Go(func() {
			ip := lookUp(context.Background(), g.Primary.Host)
			mu.Lock()
			defer mu.Unlock()
			resolved[g.Primary.Host] = ip
		})
	}
	lookups.Wait()
	return resolved
}

// lookUp returns the lowest address of host, or "". So it prefers IPv4, and all Sentinels get the same answer.
func lookUp(ctx context.Context, host string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil || len(found) == 0 {
		return ""
	}
	lowest := slices.MinFunc(found, func(a, b netip.Addr) int { return a.Unmap().Compare(b.Unmap()) })
	return lowest.Unmap().String()
}
