package shards

import (
	"context"
	"crypto/tls"
	"errors"
	"testing"

	"sigrun/internal/net/client"
)

// The tests with servers are in test/e2e/backup.

func TestFirstErrorCancelsTheOtherShards(t *testing.T) {
	failure := errors.New("shard 1 has failed")
	err := make(Set, 3).Each(t.Context(), func(ctx context.Context, i int, _ *Shard) error {
		if i == 1 {
			return failure
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if err != failure {
		t.Errorf("got %v", err)
	}
}

func TestNameInCertificate(t *testing.T) {
	for _, c := range []struct{ seed, addr, announced, want string }{
		{"seed", "node:1", "announced", "announced"},
		{"seed", "node:1", "", "node"},
		{"seed", "10.0.0.2:1", "", "seed"},
		{"10.0.0.1", "10.0.0.2:1", "", "10.0.0.2"},
	} {
		seed := Seed{Endpoint: client.Endpoint{Addr: c.seed + ":1", TLS: &tls.Config{ServerName: c.seed}}}
		if got := seed.at(c.addr, c.announced).TLS.ServerName; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
		if seed.TLS.ServerName != c.seed {
			t.Errorf("%+v: the seed's own name has changed", c)
		}
	}
}
