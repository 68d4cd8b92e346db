package script_test

import (
	"testing"

	"sigrun/internal/testkit"
)

// counterLibrary keeps a coroutine that counts, and stores each count in the key of the present call.
const counterLibrary = `#!lua name=counter
local count
redis.register_function('count', function(keys)
  count = count or coroutine.wrap(function(key)
    for i = 1, math.huge do
      redis.call('SET', key, i)
      key = coroutine.yield(i)
    end
  end)
  return count(keys[1])
end)
redis.register_function('litter', function()
  for i = 1, 300 do coroutine.wrap(function() coroutine.yield() end)() end
end)`

// TestLibraryKeepsCoroutine resumes one coroutine from the threads of several loops. Other scripts run in between,
// and together they abandon more coroutines than may be suspended at once.
func TestLibraryKeepsCoroutine(t *testing.T) {
	s := testkit.StartSigrun(t, "--enable-debug-command", "yes",
		"--io-threads", "3", "--io-threads-always-active", "yes")
	clients := []*testkit.Client{s.Dial(t), s.Dial(t), s.Dial(t)}
	clients[0].MustDo("FUNCTION", "LOAD", counterLibrary)
	clients[0].MustDo("FUNCTION", "LOAD",
		"#!lua name=other\nredis.register_function('other', function() coroutine.wrap(function() coroutine.yield() end)() end)")
	for i := range int64(40) {
		c := clients[i%3]
		if got := c.MustDo("FCALL", "count", "1", "k").Int(); got != i+1 {
			t.Fatalf("FCALL count = %d, want %d", got, i+1)
		}
		c.MustDo("FCALL", "litter", "0")
		c.MustDo("FCALL", "other", "0")
	}
	wantReply(t, clients[0].Do("GET", "k"), "40")

	for _, drop := range [][]string{{"FUNCTION", "DELETE", "counter"}, {"FUNCTION", "FLUSH"}, {"DEBUG", "RELOAD"}} {
		clients[1].MustDo(drop...)
		clients[1].MustDo("FUNCTION", "LOAD", "REPLACE", counterLibrary)
		if got := clients[2].MustDo("FCALL", "count", "1", "k").Int(); got != 1 {
			t.Errorf("FCALL count after %s = %d, want 1", drop, got)
		}
	}
}
