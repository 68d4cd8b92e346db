package shards

import (
	"context"
	"errors"
	"testing"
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
		t.Errorf("Each = %v, want %v", err, failure)
	}
}
