package keys

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/telemetry/prefixes"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/topology"
)

// Folder is a row of PREFIXES, added up over all primaries.
type Folder struct {
	Prefix   gateway.Bytes `json:"prefix"`
	Keys     int64         `json:"keys"`
	Memory   int64         `json:"memory"`
	Cold     int64         `json:"cold"`
	NoTTL    int64         `json:"noTTL"`
	Largest  []bulk.Key    `json:"largest,omitempty"`
	Children []*Folder     `json:"children,omitempty"`
}

// Tree is the keys that a filter selects. Until it is complete, its figures are estimates for the whole database.
type Tree struct {
	Root     Folder   `json:"root"`
	Progress float64  `json:"progress"` // from 0 to 1
	Complete bool     `json:"complete"`
	Missing  []string `json:"missing"` // why some nodes are left out
}

const (
	// maxAge is how long the tree of a large database (manyKeys or more) is reused, unless the caller asks for a fresh
	// one. A smaller database is recounted each time.
	maxAge   = 30 * time.Second
	manyKeys = 100_000
	// firstWait is enough for the first estimates of PREFIXES.
	firstWait = 30 * time.Millisecond
	// maxFilters is how many trees a session keeps, for its tabs.
	maxFilters = 4
)

// Counter builds the trees of a session. It is safe for concurrent use. The zero value is ready.
type Counter struct {
	mu     sync.Mutex
	counts []*count // most recently used last
}

// count is the work on one tree.
type count struct {
	bulk.Filter
	mu      sync.Mutex
	parts   []*part
	missing error
	worked  clock.Mono // when it last made progress
}

// part is one node's share of a tree.
type part struct {
	scanner
	prefixes.Result
	fresh bool           // the server must not answer from an earlier walk
	tree  *prefixes.Tree // nil unless the console has to count by itself
	size  int64          // keys in the database
	begun bool
	err   error
}

// Tree works on a tree for a moment, and returns it as far as it has come. Work stops when the calls do. fresh starts
// from the beginning.
func (k *Counter) Tree(ctx context.Context, g *gateway.Gateway, f bulk.Filter, fresh bool) (*Tree, error) {
	if err := validate(f); err != nil {
		return nil, err
	}
	c := k.countOf(f)
	c.mu.Lock()
	defer c.mu.Unlock()
	if fresh || !c.worthKeeping() {
		c.begin(ctx, g, fresh)
	}
	var all sync.WaitGroup
	for _, p := range c.parts {
		if !p.Complete {
			c.worked = clock.Real.Mono()
			all.Go(func() { p.err = p.advance(ctx, g) })
		}
	}
	all.Wait()
	if !slices.ContainsFunc(c.parts, func(p *part) bool { return p.err == nil }) {
		err := c.parts[0].err
		c.parts = nil
		return nil, err
	}
	return c.merge(), nil
}

func (k *Counter) countOf(f bulk.Filter) *count {
	k.mu.Lock()
	defer k.mu.Unlock()
	c := &count{Filter: f}
	if i := slices.IndexFunc(k.counts, func(c *count) bool { return c.Filter == f }); i >= 0 {
		c = k.counts[i]
		k.counts = slices.Delete(k.counts, i, i+1)
	}
	if len(k.counts) == maxFilters {
		k.counts = slices.Delete(k.counts, 0, 1)
	}
	k.counts = append(k.counts, c)
	return c
}

// worthKeeping reports whether c is recent and either unfinished or the result of an expensive SCAN. A finished
// PREFIXES result is not kept: the server caches it, and knows when a flush invalidates it.
func (c *count) worthKeeping() bool {
	hasCostMuch := slices.ContainsFunc(c.parts, func(p *part) bool {
		hasScannedMany := p.tree != nil && p.size >= manyKeys
		return p.err == nil && (!p.Complete || hasScannedMany)
	})
	return hasCostMuch && clock.Real.Mono().Sub(c.worked) < maxAge
}

func (c *count) begin(ctx context.Context, g *gateway.Gateway, fresh bool) {
	primaries, err := topology.Primaries(ctx, g, c.Node)
	if len(primaries) > 1 {
		reply, _ := g.Do(ctx, gateway.Target{Node: c.Node}, "INFO", "shards") // the user may lack the right
		if trouble := client.ParseInfo(reply.Text).ShardTrouble(); trouble != "" {
			err = errors.New(trouble)
		}
	}
	c.parts, c.missing = nil, err
	for _, addr := range primaries {
		p := &part{scanner: scanner{Filter: c.Filter}, fresh: fresh}
		p.Node = addr
		c.parts = append(c.parts, p)
	}
}

func (p *part) advance(ctx context.Context, g *gateway.Gateway) error {
	if !p.begun {
		size, _ := g.Do(ctx, p.Target, "DBSIZE") // on an error, the database counts as small
		p.begun, p.size = true, size.Int()
		p.fresh = p.fresh || p.size < manyKeys
	}
	if p.tree == nil {
		r, err := g.Do(ctx, p.Target, p.command()...)
		if err == nil {
			p.Result, p.fresh = parsePrefixes(r), false
		}
		if remote.HasCode(err, "TRYAGAIN") { // the counts for earlier filters end within seconds
			clock.Sleep(timeSlice)
			return nil
		}
		if !remote.Unavailable(err) {
			return err
		}
		p.tree = prefixes.NewTree(string(p.Separator))
	}
	return p.countByScan(ctx, g)
}

// countByScan advances the count with SCAN for a short time, on a server without PREFIXES.
func (p *part) countByScan(ctx context.Context, g *gateway.Gateway) error {
	for until := clock.Real.Mono().Add(timeSlice); !p.cursor.IsDone() && clock.Real.Mono() < until; {
		found, err := p.next(ctx, g)
		if err != nil {
			return err
		}
		for _, k := range found {
			p.tree.Add([]byte(k.Name), k.Memory, 0, k.Expires)
		}
	}
	if p.cursor.IsDone() {
		if next := p.tree.ForRecount(); next != nil {
			p.tree, p.scanner = next, scanner{Filter: p.Filter}
		}
	}
	p.Result = prefixes.Result{Rows: p.tree.Rows(), Progress: 1, Complete: p.cursor.IsDone()}
	if !p.Complete {
		p.Progress = min(float64(p.looked)/float64(max(p.size, 1)), 0.99)
	}
	return nil
}

func (p *part) command() []string {
	millis := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	wait := timeSlice / 2
	if p.Progress == 0 {
		wait = firstWait
	}
	command := []string{
		"PREFIXES", "SEPARATOR", string(p.Separator), "MINMEMORY", strconv.FormatInt(p.MinMemory, 10), "WITHKEYS",
		"DEPTH", strconv.Itoa(prefixes.MaxDepth), "COUNT", strconv.Itoa(math.MaxInt32), "TIMEOUT", millis(wait),
	}
	if !p.fresh {
		command = append(command, "MAXAGE", millis(maxAge))
	}
	if p.Match != "" {
		command = append(command, "MATCH", string(p.Match))
	}
	if p.Type != "" {
		command = append(command, "TYPE", p.Type)
	}
	if p.NoTTL {
		command = append(command, "NOTTL")
	}
	return command
}

func parsePrefixes(r client.Reply) prefixes.Result {
	result := prefixes.Result{Complete: r.Field("complete").Int() == 1}
	result.Progress, _ = strconv.ParseFloat(r.Field("progress").Text, 64)
	for _, e := range r.Field("prefixes").Elems {
		row := prefixes.Row{Prefix: e.Field("prefix").Text, Depth: int(e.Field("depth").Int())}
		row.Keys, row.Memory, row.NoTTL = e.Field("keys").Int(), e.Field("memory").Int(), e.Field("no-ttl").Int()
		row.Cold = e.Field("cold").Int()
		largest := e.Field("largest")
		for i := 0; i < len(largest.Elems); i += 2 {
			row.Largest = append(row.Largest, prefixes.Key{Name: largest.At(i).Text, Memory: largest.At(i + 1).Int()})
		}
		result.Rows = append(result.Rows, row)
	}
	return result
}

func (c *count) merge() *Tree {
	t := &Tree{Complete: true, Missing: []string{}}
	if c.missing != nil {
		t.Missing = append(t.Missing, c.missing.Error())
	}
	folders := map[string]*Folder{}
	for _, p := range c.parts {
		if p.err != nil {
			t.Missing = append(t.Missing, leftOut(p.Node, p.err))
			continue
		}
		t.Complete = t.Complete && p.Complete
		t.Progress += p.Progress / float64(len(c.parts))
		path := []*Folder{&t.Root} // from the root to the last row
		for _, row := range p.Rows {
			path = path[:min(max(row.Depth, 1), len(path))]
			if folders[row.Prefix] == nil {
				parent := path[len(path)-1]
				folders[row.Prefix] = &Folder{Prefix: gateway.Bytes(row.Prefix)}
				parent.Children = append(parent.Children, folders[row.Prefix])
			}
			path = append(path, folders[row.Prefix])
			folders[row.Prefix].add(row, p.Progress)
			if row.Depth == 1 {
				t.Root.add(prefixes.Row{Counts: row.Counts}, p.Progress)
			}
		}
	}
	return t
}

func leftOut(node string, why error) string {
	return "the keys of " + node + " are left out: " + why.Error()
}

// minSample is the number of keys from which a row is extrapolated. A lone huge key does not stand for others.
const minSample = 20

func (f *Folder) add(row prefixes.Row, progress float64) {
	estimate := func(n int64) int64 {
		if progress <= 0 || progress >= 1 || row.Keys < minSample {
			return n
		}
		return int64(float64(n) / progress)
	}
	f.Keys += estimate(row.Keys)
	f.Memory += estimate(row.Memory)
	f.Cold += estimate(row.Cold)
	f.NoTTL += estimate(row.NoTTL)
	for _, k := range row.Largest {
		f.Largest = append(f.Largest, bulk.Key{Name: gateway.Bytes(k.Name), Memory: k.Memory})
	}
	slices.SortStableFunc(f.Largest, func(a, b bulk.Key) int { return cmp.Compare(b.Memory, a.Memory) })
	f.Largest = f.Largest[:min(len(f.Largest), prefixes.MaxLargest)]
}
