package embedded

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"sigrun"
	"sigrun/internal/testkit"
	"sigrun/sigruntest"
)

func TestGoRedisInBubbles(t *testing.T) {
	for _, protocol := range []int{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			s := sigruntest.Start(t, sigrun.Options{})
			// Dial ignores Addr. Without it go-redis looks up "localhost", and Go's resolver crashes in a later bubble.
			client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:6379", Dialer: s.Dial, Protocol: protocol})
			defer client.Close()

			testkit.NoError(t, client.Set(ctx, "k", "v", time.Minute).Err())
			time.Sleep(time.Minute + time.Millisecond)
			if err := client.Get(ctx, "k").Err(); !errors.Is(err, redis.Nil) {
				t.Errorf("GET after the TTL: got %v, want redis.Nil", err)
			}
			if err := client.BLPop(ctx, time.Minute, "jobs").Err(); !errors.Is(err, redis.Nil) {
				t.Errorf("BLPOP: got %v, want redis.Nil", err)
			}

			subscription := client.Subscribe(ctx, "news")
			defer subscription.Close()
			messages := subscription.Channel()
			synctest.Wait()
			testkit.NoError(t, client.Publish(ctx, "news", "hello").Err())
			if message := <-messages; message.Payload != "hello" {
				t.Errorf("got %v, want the message hello", message)
			}
		})
	}
}
