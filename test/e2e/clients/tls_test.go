package clients

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// TestGoRedisOverTLS tries pipelines, subscriptions and blocking calls.
func TestGoRedisOverTLS(t *testing.T) {
	files, port := harness.NewTLSFiles(t), harness.FreePort(t)
	s := testkit.StartSigrun(t, "--tls-port", port,
		"--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--tls-ca-cert-file", files.CA)
	addr := net.JoinHostPort(harness.Host, port)
	cfg := files.Authority.Client(&testkit.Cert{Name: "go"})
	cfg.ClientSessionCache = tls.NewLRUClientSessionCache(8)
	for _, proto := range []int{2, 3} {
		rdb := redis.NewClient(&redis.Options{Addr: addr, TLSConfig: cfg, Protocol: proto})
		defer rdb.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		testkit.NoError(t, rdb.Set(ctx, "k", strings.Repeat("v", 100_000), 0).Err())
		sub := rdb.Subscribe(ctx, "news")
		defer sub.Close()
		_, err := sub.Receive(ctx)
		testkit.NoError(t, err)
		testkit.NoError(t, rdb.Publish(ctx, "news", "hello").Err())
		if m := <-sub.Channel(); m == nil || m.Payload != "hello" {
			t.Errorf("received %v, want the message hello", m)
		}
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				pipe := rdb.Pipeline()
				for range 200 {
					pipe.Incr(ctx, "n")
				}
				if _, err := pipe.Exec(ctx); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Go(func() {
			if got, err := rdb.BLPop(ctx, 20*time.Second, "list").Result(); err != nil || got[1] != "x" {
				t.Errorf("BLPOP = %v, error %v, want the element x", got, err)
			}
		})
		testkit.NoError(t, rdb.RPush(ctx, "list", "x").Err())
		wg.Wait()
	}
	if got := s.Do("GET", "n").String(); !strings.Contains(got, "3200") {
		t.Errorf("the pipelines have counted to %s, want 3200", got)
	}
}
