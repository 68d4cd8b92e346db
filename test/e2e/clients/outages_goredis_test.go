//go:build clients

package clients

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
)

// goRedisThroughOutages is an outageProgram. doc.go names the checks.
func goRedisThroughOutages(t *testing.T, answer func(request string), args ...string) map[string]string {
	said := map[string]string{}
	for _, fault := range args[1:] {
		answer("prepare")
		for name, err := range goRedisThroughOutage(t, answer, args[0], fault) {
			verdict := "ok"
			if err != nil {
				verdict = "failed " + err.Error()
			}
			said[fault+"/"+name] = verdict
			t.Logf("%s/%s: %s", fault, name, verdict)
		}
	}
	return said
}

func goRedisThroughOutage(t *testing.T, answer func(request string), url, fault string) map[string]error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	options, err := redis.ParseURL(url + "/3")
	testkit.NoError(t, err)
	c := redis.NewClient(options)
	defer c.Close()
	subscription := c.Subscribe(ctx, "news")
	defer subscription.Close()
	messages := subscription.Channel()
	testkit.NoError(t, hear(ctx, c, messages, "before"))
	sha, err := c.ScriptLoad(ctx, "return 1").Result()
	testkit.NoError(t, err)

	popped, during := make(chan error, 1), make(chan error, 1)
	go func() { popped <- c.BLPop(ctx, 40*time.Second, "queue").Err() }()
	testkit.Eventually(t, "the blocked client", func() bool {
		return c.InfoMap(ctx, "clients").Item("Clients", "blocked_clients") == "1"
	})
	answer("down " + fault)
	go func() { during <- c.Set(ctx, "during", "1", 0).Err() }()
	answer("up")

	results := map[string]error{"during": <-during}
	testkit.Eventually(t, "a connection", func() bool { return c.Ping(ctx).Err() == nil })
	results["after"] = c.RPush(ctx, "queue", "job").Err()
	results["blocked"] = <-popped
	results["subscriber"] = hear(ctx, c, messages, "after")
	results["script"] = c.EvalSha(ctx, sha, nil).Err()
	results["errors"] = errors.Join(onlyReplies(results["during"]), onlyReplies(results["blocked"]))
	if keys := c.InfoMap(ctx, "keyspace").Item("Keyspace", "db0"); keys != "" {
		results["database"] = fmt.Errorf("database 0 has %s", keys)
	} else {
		results["database"] = nil
	}
	return results
}

// hear publishes text until it arrives.
func hear(ctx context.Context, c *redis.Client, messages <-chan *redis.Message, text string) error {
	for {
		c.Publish(ctx, "news", text)
		select {
		case m := <-messages:
			if m.Payload == text {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// onlyReplies returns err if it is a reply of the server, and nil for a broken connection.
func onlyReplies(err error) error {
	if _, isReply := errors.AsType[redis.Error](err); isReply {
		return err
	}
	return nil
}
