package pubsub

import (
	"runtime"
	"strconv"
	"sync"
	"testing"
)

// link is a Forwarder that lets other goroutines run after each message.
type link struct {
	mu      sync.Mutex
	carried []string
}

func (l *link) Publish(_ Kind, _, message []byte) {
	l.mu.Lock()
	l.carried = append(l.carried, string(message))
	l.mu.Unlock()
	runtime.Gosched()
}

func TestKeptMessagesAreForwardedTogether(t *testing.T) {
	const loops, together = 4, 3
	h, to := New(loops, func(int) {}), new(link)
	var publishers sync.WaitGroup
	for loop := range loops {
		publishers.Go(func() {
			p := h.NewPublisher(loop)
			for range 200 {
				p.Forward(to, Channel, nil, []byte("single"))
				p.Postpone(true)
				for range together {
					p.Forward(to, Channel, nil, []byte(strconv.Itoa(loop)))
				}
				p.EndPostponing()
				p.SendPostponed()
			}
		})
	}
	publishers.Wait()
	for rest := to.carried; len(rest) > 0; {
		if rest[0] == "single" {
			rest = rest[1:]
			continue
		}
		if rest[1] != rest[0] || rest[2] != rest[0] {
			t.Fatalf("the messages of one transaction are followed by others: %q", rest[:together])
		}
		rest = rest[together:]
	}
}
