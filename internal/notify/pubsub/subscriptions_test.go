package pubsub

import (
	"slices"
	"strconv"
	"testing"
)

func TestUnsubscribeOldestFirst(t *testing.T) {
	for _, kind := range []Kind{Channel, Pattern, Shard} {
		for _, n := range []int{5, 5 * few} {
			c := newRig(1).hub.NewClient(0, nil)
			var got, want []string
			for i := range n {
				want = append(want, strconv.Itoa(i))
				c.Subscribe(kind, []byte(want[i]))
			}
			c.Subscribe(kind, []byte("0")) // keeps its place
			c.Unsubscribe(kind, []byte("1"))
			c.Subscribe(kind, []byte("1"))
			want = append(slices.Delete(want, 1, 2), "1")
			for c.Count(kind) > 0 {
				got = append(got, string(c.UnsubscribeOldest(kind)))
			}
			if !slices.Equal(got, want) {
				t.Errorf("kind %d: got %v, want %v", kind, got, want)
			}
		}
	}
}
