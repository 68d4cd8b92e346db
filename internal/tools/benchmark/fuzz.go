package benchmark

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
)

// fuzzLevels are the values of --fuzz-loglevel, the most quiet first.
var fuzzLevels = []string{"none", "error", "info", "debug"}

type fuzzOptions struct {
	on, malformed, config bool
	level                 string
}

func (o *fuzzOptions) setModes(list string) bool {
	modes := map[string]*bool{"malformed-commands": &o.malformed, "config-commands": &o.config}
	for name := range strings.SplitSeq(list, ",") {
		if modes[name] == nil {
			return false
		}
		*modes[name] = true
	}
	return true
}

// fuzzer sends random commands. Any valid reply is fine, also an error reply.
type fuzzer struct {
	opts     *options
	deadline clock.Mono

	succeeded, refused, broken atomic.Int64

	mu  sync.Mutex
	out io.Writer
}

// fuzz sends random commands from all clients. It fails if the server does not answer one.
func (p *program) fuzz(t *target) error {
	commands, err := fetchCommands(t.nodes[0])
	if err != nil {
		return fmt.Errorf("Could not fetch the server's commands: %w", err)
	}
	f := &fuzzer{opts: p.opts, out: p.stdout, deadline: math.MaxInt64}
	load := &p.opts.load
	each := math.MaxInt // commands for each client
	if load.duration > 0 {
		f.deadline = clock.Real.Mono().Add(seconds(load.duration))
	} else if !p.opts.loop {
		each = (load.requests-1)/load.clients + 1
		fmt.Fprintf(p.stdout, "Running fuzzer with %d clients, %d commands per client (%d total commands)\n\n",
			load.clients, each, each*load.clients)
	}

	var clients sync.WaitGroup
	var failed atomic.Int64
	for i := range load.clients {
		g := &grammar{opts: p.opts, commands: commands, random: rng.New(t.seeds.Uint64())}
		if t.cluster != nil {
			g.tag = string(t.cluster.tagsOf(t.nodeOf(i), g.random)())
		}
		clients.Go(func() {
			if err := f.client(t.nodeOf(i), g, each); err != nil {
				failed.Add(1)
				f.log("error", "Client %d with --seed %d: %v", i, p.opts.work.seed, err)
			}
		})
	}

	clients.Wait()
	f.report(failed.Load())
	if failed.Load() > 0 {
		return errors.New("Error: the server did not answer every command")
	}
	return nil
}

// client sends the given number of commands on one connection, or fewer if the deadline comes first.
func (f *fuzzer) client(n *node, g *grammar, commands int) error {
	c, err := n.connect()
	if err != nil {
		return err
	}
	defer c.Close()

	for ; commands > 0 && clock.Real.Mono() < f.deadline; commands-- {
		command := g.next()
		reply, err := ask(c, command...)
		switch {
		case err == nil:
			f.succeeded.Add(1)
		case reply.Err != nil:
			f.refused.Add(1)
			f.log("debug", "%q: %v", command, err)
		default:
			f.broken.Add(1)
			return fmt.Errorf("%q: %w", command, err)
		}
	}
	return nil
}

func (f *fuzzer) report(failed int64) {
	succeeded, refused, broken := f.succeeded.Load(), f.refused.Load(), f.broken.Load()
	total := succeeded + refused + broken
	f.log("info", "All client threads completed. %d succeeded, %d failed.", int64(f.opts.load.clients)-failed, failed)
	f.log("info", "=== FINAL STATISTICS ===")
	f.log("info", "Total commands sent: %d", total)
	f.log("info", "Success replies: %d", succeeded)
	f.log("info", "Error replies: %d", refused)
	f.log("info", "Malformed replies: %d", broken)
	f.log("info", "Total errors: %d", refused+broken)
	f.log("info", "Success rate: %.2f%%", 100*float64(succeeded)/float64(max(total, 1)))
}

func (f *fuzzer) log(level, format string, args ...any) {
	if slices.Index(fuzzLevels, level) > slices.Index(fuzzLevels, f.opts.fuzz.level) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	now := clock.Real.Wall().Time().Format(time.TimeOnly)
	fmt.Fprintf(f.out, "[%s] [%-5s] %s\n", now, strings.ToUpper(level), fmt.Sprintf(format, args...))
}
