package server

import (
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
)

func TestReadOfManyKeysSeesOneInstant(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2)
	b := r.keyApart("b", "a")
	r.do("MSET a old " + b + " old")
	reached, changed := make(chan struct{}, 2), make(chan struct{})
	between := r.keyApart("between", "a", b)
	r.wrap("mget", func(c *command.Ctx, _ command.Handler) error {
		return c.ReadEach(func() { c.W.Array(2) }, func(k keyspace.Key) {
			if o, ok := c.Tx.LookupRead(k); ok {
				c.W.Int(int64(o.StringLen()))
				return
			}
			reached <- struct{}{}
			<-changed
		})
	})
	reader, onAnotherLoop := r.dial(), client(t, r.Server)
	send(t, reader, "MGET a "+between+" "+b)
	<-reached
	onAnotherLoop.MustDo("MSET", "a", "newer", b, "newer")
	close(changed)
	receive(t, reader, "5 5")
	if hits, misses := r.look.InfoInt("keyspace_hits"), r.look.InfoInt("keyspace_misses"); hits != 2 || misses != 1 {
		t.Errorf("got %d hits and %d misses, want 2 and 1", hits, misses)
	}
}

func TestReadOfManyKeysSendsNothingBeforeItWaits(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2)
	key, large := r.keyApart("k", "set"), strings.Repeat("x", 1<<20)
	r.look.MustDo("SET", key, large)
	p := r.trap("smembers")
	r.start(p, "SMEMBERS set")
	reader := r.park("MGET " + key + " set")
	p.letGo()
	receive(t, reader, large+" ")
}
