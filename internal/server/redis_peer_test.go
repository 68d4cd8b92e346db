package server

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestAsRedis: with extended-redis-compatibility both servers call themselves Redis at the
// same places, at once when it is set.
func TestAsRedis(t *testing.T) {
	ours, peer := testkit.StartSigrun(t).Dial(t), testkit.StartPeer(t).Dial(t)
	names := func(c *testkit.Client) string {
		hello := c.MustDo("HELLO", "3")
		server, _ := hello.Get("server")
		version, _ := hello.Get("version")
		picture := c.MustDo("LOLWUT").Text
		signature := picture[strings.LastIndex(picture, "!"):]
		mode := "server_mode"
		if strings.Contains(c.MustDo("INFO", "server").Text, "redis_mode:") {
			mode = "redis_mode"
		}
		return strings.Join([]string{server.Text, version.Text, signature, mode}, " ")
	}
	for _, on := range []string{"no", "yes", "no"} {
		for _, c := range []*testkit.Client{ours, peer} {
			c.MustDo("CONFIG", "SET", "extended-redis-compatibility", on)
		}
		if got, want := names(ours), names(peer); got != want {
			t.Errorf("%s: %q, want %q", on, got, want)
		}
	}
}

// TestBusyAsRedis compares the BUSY errors of Sigrun and Valkey under extended-redis-compatibility.
func TestBusyAsRedis(t *testing.T) {
	var texts []string
	for _, s := range []*testkit.Server{testkit.StartSigrun(t), testkit.StartPeer(t)} {
		runs, c := s.Dial(t), s.Dial(t)
		c.MustDo("CONFIG", "SET", "extended-redis-compatibility", "yes", "busy-reply-threshold", "10")
		runs.Send("EVAL", "while true do end", "0")
		testkit.Eventually(t, "an error", func() bool { return c.Do("GET", "k").IsError() })
		texts = append(texts, c.Do("GET", "k").Text)
		c.MustDo("SCRIPT", "KILL")
		_, err := runs.Receive()
		testkit.NoError(t, err)
	}
	if texts[0] != texts[1] || !strings.HasPrefix(texts[0], "BUSY Redis is busy") {
		t.Errorf("%q, want %q", texts[0], texts[1])
	}
}
