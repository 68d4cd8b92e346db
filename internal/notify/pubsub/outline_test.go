package pubsub

import (
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/testkit"
)

func TestMessageForNobodyNeedsNoLock(t *testing.T) {
	h := New(1, func(int) {})
	c, p := h.NewClient(0, nil), h.NewPublisher(0)
	c.Subscribe(Pattern, []byte("news.*"))
	c.Subscribe(Channel, []byte("result"))
	c.Unsubscribe(Channel, []byte("result"))
	h.mu.Lock()
	defer h.mu.Unlock()
	var sent atomic.Bool
	go func() {
		p.Publish(Channel, []byte("result"), nil)
		p.Postpone(false)
		p.Publish(Channel, []byte("result"), nil)
		p.Notify([]byte("__keyevent@0__:set"), nil)
		p.EndPostponing()
		p.SendPostponed()
		sent.Store(true)
	}()
	testkit.Eventually(t, "the messages are dropped", sent.Load)
}

func TestKeptMessageGoesToThePresentSubscribers(t *testing.T) {
	for _, k := range []Kind{Channel, Pattern} {
		h := New(1, func(int) {})
		p := h.NewPublisher(0)
		p.Postpone(false)
		p.Notify([]byte("news"), nil)
		h.NewClient(0, nil).Subscribe(k, []byte("news"))
		p.EndPostponing()
		p.SendPostponed()
		if h.Box(0).Empty() {
			t.Errorf("kind %d: the new subscriber gets nothing", k)
		}
	}
}

func TestOutlineMissesNoPattern(t *testing.T) {
	long := strings.Repeat("x", 70)
	for pattern, channel := range map[string]string{
		"*": "a", "a": "a", "a*": "a", `a\*b*`: "a*bc", "?b": "ab", "": "",
		long + "*": long + "y", long[:63]: long[:63],
	} {
		h := New(1, func(int) {})
		c := h.NewClient(0, nil)
		c.Subscribe(Pattern, []byte(pattern))
		c.Subscribe(Pattern, []byte(pattern+"[z]"))
		c.Unsubscribe(Pattern, []byte(pattern+"[z]"))
		if n := h.NewPublisher(0).Publish(Channel, []byte(channel), nil); n != 1 {
			t.Errorf("%q gets %d messages to %q, want 1", pattern, n, channel)
		}
	}
}
