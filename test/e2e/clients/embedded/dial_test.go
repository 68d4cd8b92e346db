package embedded

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/valkey-io/valkey-go"
	"go.uber.org/goleak"

	"sigrun"
	"sigrun/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestLibrariesDial(t *testing.T) {
	s, err := sigrun.Start(sigrun.Options{})
	testkit.NoError(t, err)
	defer func() { testkit.NoError(t, s.Close()) }()
	ctx := context.Background()
	for _, proto := range []int{2, 3} {
		rdb := redis.NewClient(&redis.Options{Dialer: s.Dial, Protocol: proto})
		testkit.NoError(t, rdb.Set(ctx, "k", proto, 0).Err())
		_, err := rdb.Pipelined(ctx, func(p redis.Pipeliner) error {
			for range 1000 {
				p.Incr(ctx, "k")
			}
			return nil
		})
		testkit.NoError(t, err)
		if got, err := rdb.Get(ctx, "k").Int(); err != nil || got != proto+1000 {
			t.Errorf("protocol %d: GET = %d, error %v, want %d", proto, got, err, proto+1000)
		}
		testkit.NoError(t, rdb.Close())
	}
	vk, err := valkey.NewClient(valkey.ClientOption{
		InitAddress: []string{"memory:1"},
		DialCtxFn: func(ctx context.Context, a string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
			return s.Dial(ctx, "", a)
		},
		DisableCache: true, // the cache needs CLIENT TRACKING
	})
	testkit.NoError(t, err)
	defer vk.Close()
	testkit.NoError(t, vk.Do(ctx, vk.B().Set().Key("k").Value("v").Build()).Error())
}
