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
	"sigrun/internal/tools/shared/remote"
)

const (
	pollInterval = 50 * time.Millisecond
	maxScripts   = 5000 // an application that puts its values into the body has no end of scripts
)

// Cache is what Collect has found.
type Cache struct {
	Bodies map[string]string // by SHA-1, in lower-case hex
	// Unknown is the number of cached scripts that were not found.
	Unknown int
}

// Collect finds the scripts that a server has cached. While some are unknown it watches the server with MONITOR, for
// limit at most. It changes nothing. A server that refuses SLOWLOG, MONITOR or SCRIPT SHOW is no error.
func Collect(ctx context.Context, server *remote.Conn, limit time.Duration) (Cache, error) {
	c := collector{Cache: Cache{Bodies: map[string]string{}}, server: server, hints: map[string]string{}}
	const entries, argvIndex = "1024", 3
	log, _ := server.Do(ctx, "SLOWLOG", "GET", entries) // update notices a failed connection
	for _, entry := range log.Elems {
		var argv [][]byte
		for _, arg := range entry.At(argvIndex).Elems {
			argv = append(argv, []byte(arg.Text))
		}
		c.note(argv)
	}
	if err := c.update(ctx); err != nil || c.Unknown == 0 {
		return c.Cache, err
	}

	watching, stop := context.WithTimeout(ctx, limit)
	var monitor sync.WaitGroup
	defer monitor.Wait()
	defer stop()
	monitor.Go(func() {
		defer stop()
		c.monitor(watching, server.Clone())
	})
	for {
		hasTime := clock.SleepContext(watching, pollInterval)
		if err := c.update(ctx); err != nil || c.Unknown == 0 || !hasTime {
			return c.Cache, err
		}
	}
}

// Load loads the scripts into a server. A script that it refuses does not stop the others.
func (c Cache) Load(ctx context.Context, server *remote.Conn) error {
	var loads []remote.Command
	for _, body := range c.Bodies {
		loads = append(loads, remote.Command{"SCRIPT", "LOAD", body})
	}
	_, err := server.DoAll(ctx, loads...)
	return err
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
	server *remote.Conn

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

// monitor ignores failures, because Unknown tells what they have cost.
func (c *collector) monitor(ctx context.Context, conn *remote.Conn) {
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

// update keeps those hints that the server has in its cache, and counts the unknown scripts anew. The other hints are
// scripts that did not compile, that were evicted, or that the slow log has cut short.
func (c *collector) update(ctx context.Context) error {
	c.mu.Lock()
	candidates := c.hints
	c.hints = map[string]string{}
	c.mu.Unlock()
	maps.Copy(candidates, c.Bodies)
	clear(c.Bodies)

	shas := slices.Collect(maps.Keys(candidates))
	cached, err := c.server.Pipeline(ctx, slices.Concat([]string{"SCRIPT", "EXISTS"}, shas, []string{"none"}))
	if err != nil {
		return err
	}
	for i, sha := range shas {
		if cached[0].At(i).Int() == 0 || len(c.Bodies) == maxScripts {
			continue
		}
		if candidates[sha] == "" {
			if candidates[sha], err = Show(ctx, c.server, sha); err != nil {
				return err
			}
		}
		if candidates[sha] != "" {
			c.Bodies[sha] = candidates[sha]
		}
	}
	info, err := c.server.Info(ctx, "memory")
	c.Unknown = max(int(info.Int("number_of_cached_scripts"))-len(c.Bodies), 0)
	return err
}

// Show returns the body of a cached script, or "" if the server does not have it or will not say.
func Show(ctx context.Context, server *remote.Conn, sha string) (string, error) {
	reply, err := server.Do(ctx, "SCRIPT", "SHOW", sha)
	if remote.Refused(err) {
		return "", nil
	}
	return reply.Text, err
}
