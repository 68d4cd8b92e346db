// Package scripts copies the cache of EVAL scripts, which neither a snapshot nor replication carries.
//
// No server lists its cache. But INFO says how many scripts there are, and the slow log and MONITOR show the scripts
// that clients use, by body or by SHA-1. SCRIPT SHOW returns the body for a SHA-1, on Sigrun and from Valkey 8 on.
package scripts

import (
	"context"
	"crypto/sha1"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

const (
	timeout      = 30 * time.Second // how long a server may stay silent
	pollInterval = 50 * time.Millisecond
	maxScripts   = 5000 // an application that puts its values into the body has no end of scripts
)

// Cache is what Collect has found.
type Cache struct {
	Bodies map[string]string // by SHA-1, in lower-case hex
	// Unknown is the number of cached scripts that were not found, on the source that has the most of them.
	Unknown int
}

// Collect finds the scripts that the sources have cached. While some are unknown it watches the sources with MONITOR,
// for limit at most. It changes nothing. A source that refuses SLOWLOG, MONITOR or SCRIPT SHOW is no error.
func Collect(ctx context.Context, sources []client.Endpoint, limit time.Duration) (Cache, error) {
	c := collector{Cache: Cache{Bodies: map[string]string{}}, hints: map[string]string{}}
	for _, endpoint := range sources {
		conn := &remote.Conn{Endpoint: endpoint, Timeout: timeout}
		defer conn.Close()
		c.sources = append(c.sources, conn)
	}

	if err := c.update(ctx); err != nil || c.Unknown == 0 {
		return c.Cache, err
	}
	if err := c.readSlowLogs(ctx); err != nil || c.Unknown == 0 {
		return c.Cache, err
	}
	err := c.watch(ctx, limit)
	return c.Cache, err
}

// Load loads the scripts into each target, and returns how many of them all targets have taken. A script that a target
// refuses does not stop the others, and the error names the first such script.
func Load(ctx context.Context, targets []client.Endpoint, cache Cache) (copied int, err error) {
	shas := slices.Sorted(maps.Keys(cache.Bodies))
	if len(shas) == 0 {
		return 0, nil
	}
	var loads []remote.Command
	for _, sha := range shas {
		loads = append(loads, remote.Command{"SCRIPT", "LOAD", cache.Bodies[sha]})
	}

	refusals := map[string]error{}
	for _, endpoint := range targets {
		conn := remote.Conn{Endpoint: endpoint, Timeout: timeout}
		replies, err := conn.Pipeline(ctx, loads...)
		conn.Close()
		if err != nil {
			return 0, err
		}
		for i, reply := range replies {
			if reply.Err != nil {
				refusals[shas[i]] = reply.Err
			}
		}
	}
	if len(refusals) > 0 {
		first := slices.Min(slices.Collect(maps.Keys(refusals)))
		err = fmt.Errorf("cannot load script %s: %w", first, refusals[first])
	}
	return len(shas) - len(refusals), err
}

// Named returns the script that a command runs or loads, or two empty strings. The body is empty if the command has
// only the SHA-1.
func Named(argv [][]byte) (sha, body string) {
	is := func(i int, word string) bool { return i+1 < len(argv) && command.Is(argv[i], word) }
	switch {
	case is(0, "evalsha"), is(0, "evalsha_ro"):
		return strings.ToLower(string(argv[1])), ""
	case is(0, "eval"), is(0, "eval_ro"):
		return fmt.Sprintf("%x", sha1.Sum(argv[1])), string(argv[1])
	case is(0, "script") && is(1, "load"):
		return fmt.Sprintf("%x", sha1.Sum(argv[2])), string(argv[2])
	}
	return "", ""
}

type collector struct {
	Cache
	sources []*remote.Conn

	mu    sync.Mutex
	hints map[string]string // the results of Named since the last update
}

// note remembers the script that a command names. It is safe for concurrent use.
func (c *collector) note(argv [][]byte) {
	sha, body := Named(argv)
	c.mu.Lock()
	defer c.mu.Unlock()
	if sha != "" && c.hints[sha] == "" && len(c.hints) < maxScripts {
		c.hints[sha] = body
	}
}

func (c *collector) readSlowLogs(ctx context.Context) error {
	const entries, argvIndex = "1024", 3
	for _, source := range c.sources {
		log, err := source.Do(ctx, "SLOWLOG", "GET", entries)
		if err != nil && !remote.Refused(err) {
			return err
		}
		for _, entry := range log.Elems {
			var argv [][]byte
			for _, arg := range entry.At(argvIndex).Elems {
				argv = append(argv, []byte(arg.Text))
			}
			c.note(argv)
		}
	}
	return c.update(ctx)
}

// watch monitors the sources until no script is unknown, limit has passed, or no monitor is left.
func (c *collector) watch(ctx context.Context, limit time.Duration) error {
	watching, stop := context.WithTimeout(ctx, limit)
	var monitors sync.WaitGroup
	defer monitors.Wait()
	defer stop()
	for _, source := range c.sources {
		monitors.Go(func() { c.monitor(watching, source.Endpoint) })
	}
	go func() {
		monitors.Wait()
		stop()
	}()

	for {
		hasTime := clock.SleepContext(watching, pollInterval)
		if err := c.update(ctx); err != nil || c.Unknown == 0 || !hasTime {
			return err
		}
	}
}

// monitor ignores failures, because Unknown tells what they have cost.
func (c *collector) monitor(ctx context.Context, source client.Endpoint) {
	conn := remote.Conn{Endpoint: source, Timeout: timeout}
	defer conn.Close()
	if conn.StartMonitor(ctx) != nil {
		return
	}
	_ = conn.ReadMonitor(ctx, func(line remote.MonitorLine) {
		if call, ok := line.Parse(); ok {
			c.note(call.Argv)
		}
	})
}

// update keeps those hints that a source has in its cache, and counts the unknown scripts anew. The other hints are
// scripts that did not compile, that were evicted, or that the slow log has cut short.
func (c *collector) update(ctx context.Context) error {
	c.mu.Lock()
	candidates := c.hints
	c.hints = map[string]string{}
	c.mu.Unlock()
	maps.Copy(candidates, c.Bodies)

	unknown := 0
	for _, source := range c.sources {
		info, err := source.Info(ctx, "memory")
		if err != nil {
			return err
		}
		found, err := c.keepCached(ctx, source, candidates)
		if err != nil {
			return err
		}
		unknown = max(unknown, int(info.Int("number_of_cached_scripts"))-found)
	}
	c.Unknown = unknown
	return nil
}

// keepCached adds to Bodies the candidates that source has cached, and counts them. It fills in missing bodies.
func (c *collector) keepCached(
	ctx context.Context, source *remote.Conn, candidates map[string]string,
) (found int, err error) {
	shas := slices.Collect(maps.Keys(candidates))
	if len(shas) == 0 {
		return 0, nil
	}
	cached, err := source.Do(ctx, append(remote.Command{"SCRIPT", "EXISTS"}, shas...)...)
	if err != nil {
		return 0, err
	}
	for i, sha := range shas {
		if cached.At(i).Int() == 0 {
			continue
		}
		if candidates[sha] == "" {
			if candidates[sha], err = Show(ctx, source, sha); err != nil {
				return 0, err
			}
		}
		if candidates[sha] != "" && len(c.Bodies) < maxScripts {
			c.Bodies[sha] = candidates[sha]
		}
		if c.Bodies[sha] != "" {
			found++
		}
	}
	return found, nil
}

// Show returns the body of a cached script, or "" if the server does not have it or will not say.
func Show(ctx context.Context, server *remote.Conn, sha string) (string, error) {
	reply, err := server.Do(ctx, "SCRIPT", "SHOW", sha)
	if remote.Refused(err) {
		return "", nil
	}
	return reply.Text, err
}
