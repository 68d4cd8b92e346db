//go:build kubernetes

package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// clusterDNS resolves names as a pod would.
var clusterDNS = &net.Resolver{PreferGo: true, Dial: func(_ context.Context, network, _ string) (net.Conn, error) {
	return net.Dial(network, nodeIP+":53")
}}

// clusterClient follows redirections, and checks each server's certificate against the name that it was sent to.
// It remembers the server of each key until that server redirects it or fails.
type clusterClient struct {
	n       *namespace
	seed    string             // the name of the service
	owners  map[string]string  // by key
	clients map[string]*client // by host
}

func (n *namespace) clusterClient() *clusterClient {
	return &clusterClient{
		n: n, seed: service + "." + n.name + ".svc", owners: map[string]string{}, clients: map[string]*client{},
	}
}

// do runs a command whose first argument is a key. It repeats the command only after a redirection.
func (c *clusterClient) do(command ...string) (reply string, err error) {
	const mostRedirections = 3
	key := command[1]
	for range mostRedirections {
		reply, err = c.send(cmp.Or(c.owners[key], c.seed), command)
		if err == nil {
			return reply, nil
		}
		delete(c.owners, key)
		if !isRedirection(err) {
			break
		}
		c.owners[key] = strings.TrimSuffix(strings.Fields(err.Error())[2], port)
	}
	return "", err
}

func (c *clusterClient) send(host string, command []string) (string, error) {
	if c.clients[host] == nil {
		ips, err := clusterDNS.LookupHost(c.n.Context(), host+".cluster.local.")
		if err != nil {
			return "", err
		}
		c.clients[host] = &client{addr: ips[0] + port, tls: c.n.tls.Clone(), timeout: 5 * time.Second}
		c.clients[host].tls.ServerName = host
	}
	reply, err := c.clients[host].do(command...)
	if err != nil && !isRedirection(err) {
		delete(c.clients, host) // a service that was created again has a new IP address
	}
	return reply, err
}

func (c *clusterClient) close() {
	for _, server := range c.clients {
		server.close()
	}
}

// history is a key to which one worker appends unique numbers.
type history struct {
	key          string
	acknowledged []string
	writes       atomic.Int64 // the length of acknowledged
}

// missing returns how many acknowledged writes are not in a value exactly once.
func (h *history) missing(value string) (count int) {
	copies := map[string]int{}
	for number := range strings.FieldsSeq(value) {
		copies[number]++
	}
	for _, number := range h.acknowledged {
		if copies[number] != 1 {
			count++
		}
	}
	return count
}

// load writes and reads keys all over the slots with cluster clients.
type load struct {
	r                         *release
	keys                      []history
	stop                      func()
	operations, failed, stale atomic.Int64
}

// startClusterLoad returns once every key has been written.
func (r *release) startClusterLoad() *load {
	const workers, keysPerWorker = 4, 100
	ctx, cancel := context.WithCancel(r.Context())
	var running sync.WaitGroup
	l := &load{r: r, keys: make([]history, workers*keysPerWorker), stop: func() {
		cancel()
		running.Wait()
	}}
	for i := range l.keys {
		l.keys[i].key = fmt.Sprint("key:", i)
	}
	for keys := range slices.Chunk(l.keys, keysPerWorker) {
		running.Go(func() { l.work(ctx, keys) })
	}
	l.awaitProgress()
	return l
}

// work reads each write back with a second client, which still asks the old owner of a slot that has moved.
func (l *load) work(ctx context.Context, keys []history) {
	writer, reader := l.r.clusterClient(), l.r.clusterClient()
	defer writer.close()
	defer reader.close()
	for i := 0; ctx.Err() == nil; i++ {
		h, number := &keys[i%len(keys)], strconv.Itoa(i)
		if _, err := writer.do("APPEND", h.key, number+" "); l.count(err) {
			h.acknowledged = append(h.acknowledged, number)
			h.writes.Add(1)
		}
		if value, err := reader.do("GET", h.key); l.count(err) && h.missing(value) > 0 {
			l.stale.Add(1)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// count notes the outcome of a command, and reports whether that is a success.
func (l *load) count(err error) bool {
	if err != nil {
		l.failed.Add(1)
		return false
	}
	l.operations.Add(1)
	return true
}

// awaitProgress waits for another acknowledged write to every key.
func (l *load) awaitProgress() {
	l.r.Helper()
	before := make([]int64, len(l.keys))
	for i := range l.keys {
		before[i] = l.keys[i].writes.Load()
	}
	for i := range l.keys {
		l.r.awaitTrue(l.keys[i].key+" is written", func() bool { return l.keys[i].writes.Load() > before[i] })
	}
}

// finish stops the load after some more progress, and returns countLost.
func (l *load) finish() (lost int) {
	l.awaitProgress()
	l.stop()
	return l.countLost()
}

// countLost returns how many acknowledged writes are lost or duplicated. The load must have stopped.
func (l *load) countLost() (lost int) {
	c := l.r.clusterClient()
	defer c.close()
	for i := range l.keys {
		h := &l.keys[i]
		l.r.awaitTrue(h.key+" can be read", func() bool {
			value, err := c.do("GET", h.key)
			if err == nil {
				lost += h.missing(value)
			}
			return err == nil
		})
	}
	return lost
}

// The control for the scenarios with shards.
func TestLoadDetectsLostWritesAndStaleReads(t *testing.T) {
	t.Parallel()
	r := install(t, currentChart, cache)
	l := r.startClusterLoad()
	r.awaitReply("OK", r.address(service), "FLUSHALL")
	l.awaitProgress()
	if lost := l.finish(); lost == 0 || l.stale.Load() == 0 {
		t.Errorf("the checker found %d lost writes and %d stale reads, want some of each", lost, l.stale.Load())
	}
}
