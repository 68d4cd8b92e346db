package command

import (
	"bytes"
	"os"
	"testing"

	"sigrun/internal/memory/budget"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// A page that has gone back to Linux reads as zeros.
func TestRefusedReplyGivesBackAllItsPages(t *testing.T) {
	const earlierReply, element = "+OK\r\n", 1 << 20
	ks, err := keyspace.New(keyspace.Options{Databases: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer ks.Close()
	for name, charged := range map[string]int{"at the first element": 0, "at a later one": 3 * element} {
		pages := bytes.Repeat([]byte("x"), 6*element) // a huge page reaches beyond what was written
		c := &Ctx{W: &resp.Writer{Buf: append(pages[:0], earlierReply...)}, Spec: &Spec{}, Settings: &Settings{}}
		c.Tx = ks.NewTxn(ks.NewWorkerLock(), nil)
		err := budgeted(func(c *Ctx) error {
			c.ChargeReply(charged)
			c.W.Bulk(bytes.Repeat([]byte("x"), charged+element))
			c.Budget().Deny()
			return c.Budget().Err()
		})(c)
		if err != budget.ErrMemory || string(c.W.Buf) != earlierReply {
			t.Errorf("%s: got %v with output %.20q, want ErrMemory with %q", name, err, c.W.Buf, earlierReply)
		}
		if left := bytes.Count(pages, []byte("x")); left > 2*os.Getpagesize() {
			t.Errorf("%s: %d bytes stay resident, want at most two pages", name, left)
		}
	}
}
