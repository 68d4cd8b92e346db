package pubsub

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/glob"
)

// rig is a hub and what its clients have heard.
type rig struct {
	hub        *Hub
	publishers []*Publisher
	batches    []Batch
	heard      map[*Client][]string
}

func newRig(loops int) *rig {
	r := &rig{hub: New(loops, func(int) {}), batches: make([]Batch, loops), heard: map[*Client][]string{}}
	for i := range loops {
		r.publishers = append(r.publishers, r.hub.NewPublisher(i))
	}
	return r
}

// take delivers the messages in an event loop's box.
func (r *rig) take(loop int) {
	b := &r.batches[loop]
	r.hub.Box(loop).Take(b)
	for i := range b.Items {
		item := &b.Items[i]
		for _, to := range item.To {
			if to.Client.loop == loop && item.For(to.Client) {
				r.heard[to.Client] = append(r.heard[to.Client], string(item.Bytes))
			}
		}
	}
}

// extract delivers what is in the box for c alone.
func (r *rig) extract(c *Client) {
	if b := r.hub.Box(c.loop).Extract(nil, c, false); len(b) > 0 {
		r.heard[c] = append(r.heard[c], string(b))
	}
}

// move moves c to another event loop, and delivers its pending messages.
func (r *rig) move(c *Client, loop int) {
	if b := c.Move(nil, loop, false); len(b) > 0 {
		r.heard[c] = append(r.heard[c], string(b))
	}
}

func message(word string, parts ...string) string {
	s := fmt.Sprintf("*%d\r\n$%d\r\n%s\r\n", len(parts)+1, len(word), word)
	for _, p := range parts {
		s += fmt.Sprintf("$%d\r\n%s\r\n", len(p), p)
	}
	return s
}

// topicKey is a topic of the model.
type topicKey struct {
	kind Kind
	name string
}

// modelOf is a client's expected subscriptions and messages.
type modelOf struct {
	topics map[topicKey]bool
	heard  string
}

// TestModel compares a hub with maps: the subscriptions, and the messages and their order, while
// clients come, go and move.
func TestModel(t *testing.T) {
	names := []string{"a", "b", "ab", "c", "d", "e", "f", "g", "h", "i", "j"}
	patterns := []string{"a*", "*", "[bc]", "zz"}
	rapid.Check(t, func(t *rapid.T) {
		const loops = 3
		r := newRig(loops)
		model := map[*Client]*modelOf{}
		var all []*Client
		for i := range 5 {
			c := r.hub.NewClient(i%loops, nil)
			all, model[c] = append(all, c), &modelOf{topics: map[topicKey]bool{}}
		}
		client := func() *Client { return rapid.SampledFrom(all).Draw(t, "client") }
		topic := func() topicKey {
			k := rapid.SampledFrom([]Kind{Channel, Pattern, Shard}).Draw(t, "kind")
			if k == Pattern {
				return topicKey{k, rapid.SampledFrom(patterns).Draw(t, "pattern")}
			}
			return topicKey{k, rapid.SampledFrom(names).Draw(t, "name")}
		}
		t.Repeat(map[string]func(*rapid.T){
			"subscribe": func(*rapid.T) {
				c, k := client(), topic()
				if got, want := c.Subscribe(k.kind, []byte(k.name)), !model[c].topics[k]; got != want {
					t.Fatalf("subscribing to %v: %v, want %v", k, got, want)
				}
				model[c].topics[k] = true
			},
			"unsubscribe": func(*rapid.T) {
				c, k := client(), topic()
				if got, want := c.Unsubscribe(k.kind, []byte(k.name)), model[c].topics[k]; got != want {
					t.Fatalf("unsubscribing from %v: %v, want %v", k, got, want)
				}
				delete(model[c].topics, k)
				r.extract(c)
				if got := joined(r.heard[c]); got != model[c].heard {
					t.Fatalf("before the confirmation heard %q, want %q", got, model[c].heard)
				}
			},
			"unsubscribe any": func(*rapid.T) {
				c, kind := client(), topic().kind
				name := c.UnsubscribeOldest(kind)
				if had := len(ofKind(model[c], kind)) > 0; had != (name != nil) {
					t.Fatalf("UnsubscribeOldest = %q, want a name: %v", name, had)
				}
				delete(model[c].topics, topicKey{kind, string(name)})
			},
			"leave": func(*rapid.T) {
				c := client()
				c.Leave()
				clear(model[c].topics)
			},
			"publish": func(*rapid.T) {
				p := rapid.SampledFrom(r.publishers).Draw(t, "publisher")
				k := topicKey{
					rapid.SampledFrom([]Kind{Channel, Shard}).Draw(t, "kind"), rapid.SampledFrom(names).Draw(t, "name"),
				}
				want := publishToModel(r, model, k)
				if got := p.Publish(k.kind, []byte(k.name), []byte("m")); got != want {
					t.Fatalf("publishing to %v reached %d, want %d", k, got, want)
				}
			},
			"take": func(*rapid.T) { r.take(rapid.IntRange(0, loops-1).Draw(t, "loop")) },
			"move": func(*rapid.T) {
				r.move(client(), rapid.IntRange(0, loops-1).Draw(t, "loop"))
			},
			"": func(*rapid.T) { checkModel(t, r, model) },
		})
		for loop := range loops {
			r.take(loop)
		}
		for _, c := range all {
			if got := joined(r.heard[c]); got != model[c].heard {
				t.Fatalf("heard %q, want %q", got, model[c].heard)
			}
		}
	})
}

func joined(parts []string) (s string) {
	for _, p := range parts {
		s += p
	}
	return s
}

func ofKind(m *modelOf, k Kind) (names []string) {
	for topic := range m.topics {
		if topic.kind == k {
			names = append(names, topic.name)
		}
	}
	return names
}

// publishToModel records which clients should get a message, with patterns in the hub's order.
func publishToModel(r *rig, model map[*Client]*modelOf, k topicKey) (n int) {
	tell := func(t topicKey, text string) {
		for _, m := range model {
			if m.topics[t] {
				m.heard += text
				n++
			}
		}
	}
	tell(k, message(words[k.kind], k.name, "m"))
	if k.kind == Channel {
		for _, t := range r.hub.allPatterns() {
			if glob.Match(t.name, []byte(k.name)) {
				tell(topicKey{Pattern, string(t.name)}, message("pmessage", string(t.name), k.name, "m"))
			}
		}
	}
	return n
}

func checkModel(t *rapid.T, r *rig, model map[*Client]*modelOf) {
	clients, counts := 0, map[topicKey]int{}
	for c, m := range model {
		if len(m.topics) > 0 {
			clients++
		}
		if c.Total() != len(m.topics) {
			t.Fatalf("a client has %d topics, want %d", c.Total(), len(m.topics))
		}
		size := 0
		for topic := range m.topics {
			counts[topic]++
			size += subscriptionBytes + len(topic.name)
		}
		if c.Memory() != size {
			t.Fatalf("a client takes %d bytes, want %d", c.Memory(), size)
		}
	}
	if r.hub.Clients() != clients {
		t.Fatalf("%d clients, want %d", r.hub.Clients(), clients)
	}
	for _, k := range []Kind{Channel, Pattern, Shard} {
		found := map[string]bool{}
		r.hub.Each(k, func(name []byte) { found[string(name)] = true })
		want := 0
		for topic, n := range counts {
			if topic.kind == k {
				want++
				if !found[topic.name] || r.hub.Listeners(k, []byte(topic.name)) != n {
					t.Fatalf("%v has %d listeners, want %d", topic, r.hub.Listeners(k, []byte(topic.name)), n)
				}
			}
		}
		if len(found) != want || r.hub.Topics(k) != want {
			t.Fatalf("%d and %d topics of kind %d, want %d", len(found), r.hub.Topics(k), k, want)
		}
	}
}

// TestSameOrderForAll has several event loops publish to one channel at once. All subscribers must get the same
// messages in the same order.
func TestSameOrderForAll(t *testing.T) {
	const loops, each = 4, 2000
	r := newRig(loops)
	var all []*Client
	for i := range 2 * loops {
		c := r.hub.NewClient(i%loops, nil)
		c.Subscribe(Channel, []byte("news"))
		all = append(all, c)
	}
	var mu sync.Mutex // guards the rig's map; each box has only one reader
	var wg sync.WaitGroup
	for loop := range loops {
		wg.Go(func() {
			extra := r.hub.NewClient(loop, nil)
			for i := range each {
				r.publishers[loop].Publish(Channel, []byte("news"), fmt.Appendf(nil, "%d.%d", loop, i))
				if i%7 == 0 {
					extra.Subscribe(Channel, []byte("news"))
				} else if i%7 == 3 {
					extra.Unsubscribe(Channel, []byte("news"))
				}
				mu.Lock()
				r.take(loop)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	for loop := range loops {
		r.take(loop)
	}
	for _, c := range all {
		if !slices.Equal(r.heard[c], r.heard[all[0]]) {
			t.Fatal("two clients received different sequences of messages")
		}
	}
	if n := len(r.heard[all[0]]); n != loops*each {
		t.Fatalf("%d messages, want %d", n, loops*each)
	}
}

// TestOwn checks that a running command's messages stay in the box until it ends, and do not wake its own event loop.
func TestOwn(t *testing.T) {
	woken := 0
	h := New(1, func(int) { woken++ })
	p := h.NewPublisher(0)
	c := h.NewClient(0, nil)
	c.Subscribe(Channel, []byte("a"))
	p.Own = true
	p.Publish(Channel, []byte("a"), []byte("x"))
	if woken > 0 {
		t.Error("the event loop was woken for its own message")
	}
	if b := h.Box(0).Extract(nil, c, true); len(b) > 0 {
		t.Errorf("Extract = %q, want nothing", b)
	}
	var b Batch
	h.Box(0).Take(&b)
	if len(b.Items) != 1 || !b.Items[0].For(c) || !b.Items[0].Push {
		t.Fatalf("Take = %+v, want one push item for the client", b.Items)
	}
	p.Own = false
	p.Publish(Channel, []byte("a"), []byte("x"))
	p.Publish(Channel, []byte("a"), []byte("y"))
	if woken != 1 {
		t.Errorf("woken %d times, want once", woken)
	}
	want := ">3" + message("message", "a", "x")[2:] + ">3" + message("message", "a", "y")[2:]
	if got := h.Box(0).Extract(nil, c, true); string(got) != want {
		t.Errorf("extracted %q, want %q", got, want)
	}
	h.Box(0).Take(&b)
	if b.Items[0].For(c) || b.Items[1].For(c) {
		t.Error("an extracted item would be delivered again")
	}
}

// TestAllocsPublish checks that publishing to one event loop does not allocate.
func TestAllocsPublish(t *testing.T) {
	h := New(1, func(int) {})
	p := h.NewPublisher(0)
	for range 100 {
		h.NewClient(0, nil).Subscribe(Channel, []byte("a"))
	}
	var b Batch
	channel, text := []byte("a"), []byte("some text")
	if n := testing.AllocsPerRun(1000, func() {
		p.Publish(Channel, channel, text)
		h.Box(0).Take(&b)
	}); n > 0 {
		t.Errorf("got %v allocations per message, want 0", n)
	}
}

// BenchmarkSubscribeMany is many clients that come and go, with messages between.
func BenchmarkSubscribeMany(b *testing.B) {
	for b.Loop() {
		r := newRig(1)
		var all []*Client
		for range 10_000 {
			c := r.hub.NewClient(0, nil)
			c.Subscribe(Channel, []byte("news"))
			all = append(all, c)
		}
		for _, c := range all {
			c.Leave()
		}
	}
}

// TestDepart moves a client off an event loop and back, while a command that has published there is yielding. The
// client must get the message exactly once.
func TestDepart(t *testing.T) {
	r := newRig(2)
	c, other := r.hub.NewClient(0, nil), r.hub.NewClient(0, nil)
	for _, c := range []*Client{c, other} {
		c.Subscribe(Channel, []byte("news"))
	}
	r.publishers[0].Own = true
	r.publishers[0].Publish(Channel, []byte("news"), []byte("x"))
	want := message("message", "news", "x")
	if got := string(c.Move(nil, 1, false)); got != want {
		t.Errorf("who leaves is sent %q, want %q", got, want)
	}
	r.move(c, 0)
	r.take(0)
	if got := joined(r.heard[c]); got != "" {
		t.Errorf("the returning client got %q again, want nothing", got)
	}
	if got := joined(r.heard[other]); got != want {
		t.Errorf("who stayed is sent %q, want %q", got, want)
	}
}

// The cluster bus and Sentinel publish from goroutines of their own, which no move stops.
func TestMovesBesideAPublisherWithoutALoop(t *testing.T) {
	const moves, channels = 200, 1000 // many channels make a move slow
	r := newRig(2)
	c := r.hub.NewClient(0, nil)
	for i := range channels {
		c.Subscribe(Channel, fmt.Append(nil, i))
	}
	var want strings.Builder
	var publishing sync.WaitGroup
	var moved atomic.Bool
	publishing.Go(func() {
		p := r.hub.NewPublisher(-1)
		for i := 0; !moved.Load() && i < 100_000; i++ {
			channel, text := fmt.Sprint(i%channels), fmt.Sprint(i)
			p.Publish(Channel, []byte(channel), []byte(text))
			want.WriteString(message("message", channel, text))
		}
	})
	for range moves {
		r.move(c, 1-c.loop)
		r.take(0)
		r.take(1)
	}
	moved.Store(true)
	publishing.Wait()
	r.take(c.loop)
	if got := joined(r.heard[c]); got != want.String() {
		t.Errorf("heard %d bytes, which are not the %d that were published", len(got), want.Len())
	}
}

func TestUnheardMessageIsKeptOnlyIfAListenerMayCome(t *testing.T) {
	for _, subscriptionsFixed := range []bool{false, true} {
		p := newRig(1).publishers[0]
		p.Postpone(subscriptionsFixed)
		p.Publish(Channel, []byte("news"), []byte("m"))
		if kept := p.Postponed() > 0; kept == subscriptionsFixed {
			t.Errorf("with fixed subscriptions %v: got kept %v, want the opposite", subscriptionsFixed, kept)
		}
	}
}

func TestMessagesCountAsUndeliveredUntilTheirRelease(t *testing.T) {
	r := newRig(2)
	r.hub.NewClient(1, nil).Subscribe(Channel, []byte("c"))
	r.publishers[0].Publish(Channel, []byte("c"), []byte("text"))
	r.take(1)
	if got, want := r.hub.Undelivered(), len(r.batches[1].Items[0].Bytes); got != int64(want) {
		t.Errorf("%d bytes are undelivered, want %d", got, want)
	}
	r.batches[1].Release()
	if got := r.hub.Undelivered(); got != 0 {
		t.Errorf("%d bytes are undelivered after the release", got)
	}
}
