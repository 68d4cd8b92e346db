//go:build clients

package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
)

// clusterClient passes a request to a library, and returns the library's result or error. Several goroutines may use
// it. The first request makes the library connect. BullMQ and the libraries for Java only append.
//
//	append KEY TOKEN  appends to a list
//	scan              returns the next key of a single scan of the whole cluster, or "" at its end
//	configure         sends CONFIG SET and ACL SETUSER to the nodes that the library chooses
type clusterClient func(request ...string) (string, error)

// clusterLibraries start a client with the ports of its seeds. Any option that they set is either in
// docs/operating/shards.md, or allows for a busy machine.
var clusterLibraries = map[string]func(t *testing.T, ports []string) clusterClient{
	"go-redis":   goRedisCluster(0),
	"redis-py":   python("cluster_client.py", "redis-py").clusterClient,
	"GLIDE":      python("cluster_client.py", "GLIDE").clusterClient,
	"node-redis": javaScript("cluster_client.js", "node-redis").clusterClient,
	"ioredis":    javaScript("cluster_client.js", "ioredis").clusterClient,
	"BullMQ":     javaScript("cluster_client.js", "BullMQ").clusterClient,
	"Jedis":      java("AppendInCluster.java", "Jedis").clusterClient,
	"Lettuce":    java("AppendInCluster.java", "Lettuce").clusterClient,
}

// exitTimeout is how long a program may take to end once its input is closed.
const exitTimeout = 30 * time.Second

// clusterClient starts a program that prints "answer ok" when it is ready. The program then answers each line with
// "answer ok" and the result, or else with "answer" and the library's error.
func (p program) clusterClient(t *testing.T, ports []string) clusterClient {
	testkit.NoError(t, p.install())
	ctx, cancel := context.WithTimeout(context.Background(), 2*runTimeout) // the test's own ends before its cleanup
	stdin, stdout, wait := p.start(ctx, t, ports...)
	t.Cleanup(func() {
		_ = stdin.Close() // EOF ends the program, unless a call hangs
		time.AfterFunc(exitTimeout, cancel)
		wait()
	})
	lines := bufio.NewScanner(stdout)
	_, err := readAnswer(lines)
	testkit.NoError(t, err)

	var mu sync.Mutex
	return func(request ...string) (string, error) {
		mu.Lock()
		defer mu.Unlock()
		_, _ = fmt.Fprintln(stdin, strings.Join(request, " ")) // if the program is gone, no answer comes
		return readAnswer(lines)
	}
}

func readAnswer(lines *bufio.Scanner) (string, error) {
	for lines.Scan() {
		answer, isAnswer := strings.CutPrefix(lines.Text(), "answer ")
		if !isAnswer {
			continue // a library may log to standard output
		}
		if status, result, _ := strings.Cut(answer, " "); status == "ok" {
			return result, nil
		}
		return "", errors.New(answer)
	}
	return "", errors.New("the program has ended")
}

// goRedisCluster returns an entry for clusterLibraries. A reloadInterval of 0 selects the library's default.
func goRedisCluster(reloadInterval time.Duration) func(t *testing.T, ports []string) clusterClient {
	return func(t *testing.T, ports []string) clusterClient {
		options := &redis.ClusterOptions{ClusterStateReloadInterval: reloadInterval}
		for _, port := range ports {
			options.Addrs = append(options.Addrs, "127.0.0.1:"+port)
		}
		ctx, c := t.Context(), redis.NewClusterClient(options)
		t.Cleanup(func() { _ = c.Close() })
		scans := sync.OnceValues(func() ([]*redis.ScanIterator, error) { return scanEachPrimary(ctx, c) })

		return func(request ...string) (string, error) {
			switch request[0] {
			case "append":
				return "", c.RPush(ctx, request[1], request[2]).Err()
			case "configure":
				err := c.ConfigSet(ctx, "maxmemory-samples", "6").Err()
				return "", errors.Join(err, c.ACLSetUser(ctx, "reader").Err())
			}
			iterators, err := scans()
			for _, keys := range iterators {
				if keys.Next(ctx) {
					return keys.Val(), nil
				}
				err = errors.Join(err, keys.Err())
			}
			return "", err
		}
	}
}

func scanEachPrimary(ctx context.Context, c *redis.ClusterClient) (iterators []*redis.ScanIterator, err error) {
	var mu sync.Mutex
	err = c.ForEachMaster(ctx, func(ctx context.Context, primary *redis.Client) error {
		mu.Lock()
		defer mu.Unlock()
		iterators = append(iterators, primary.Scan(ctx, 0, "", 0).Iterator())
		return nil
	})
	return iterators, err
}
