package clustercmd

import (
	"fmt"
	"strconv"
	"strings"
	"sync"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
)

// A cursor of CLUSTERSCAN is "fingerprint-{tag}-position". The tag hashes to the slot, so clients
// route the cursor like a key. The position counts only on a server with that fingerprint. Any
// other starts the slot again.

// anySlot stands for a missing option SLOT, or a pattern that matches keys in several slots.
const anySlot = -1

// scanner makes cursors.
type scanner struct{ tags func() []string }

func newScanner() scanner { return scanner{sync.OnceValue(shortestTags)} }

// shortestTags returns the first of the shortest alphanumeric strings that hash to each slot.
func shortestTags() []string {
	const digits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	tags := make([]string, hashslot.Slots)
	var buf [3]byte
	for n, missing := 1, len(tags); missing > 0; n++ {
		i := len(buf)
		for rest := n; rest > 0; rest = (rest - 1) / len(digits) {
			i--
			buf[i] = digits[(rest-1)%len(digits)]
		}
		if slot := hashslot.Slot(buf[i:]); tags[slot] == "" {
			tags[slot], missing = string(buf[i:]), missing-1
		}
	}
	return tags
}

// fingerprint stands for the order of keys in this process, which depends on hash-seed.
func fingerprint() string {
	var text [6]byte
	h := dict.Hash([]byte("clusterscan"))
	for i := range text {
		text[i] = '0' + byte(h>>(6*i)&63)
	}
	return string(text[:])
}

// cursor returns the cursor for a position in a slot, or "0" beyond the last slot.
func (sc scanner) cursor(slot int, position uint64) string {
	switch {
	case slot == hashslot.Slots:
		return "0"
	case position == 0:
		return "0-{" + sc.tags()[slot] + "}-0"
	}
	return fmt.Sprintf("%s-{%s}-%d", fingerprint(), sc.tags()[slot], position)
}

// scanRequest is the arguments of CLUSTERSCAN.
type scanRequest struct {
	command.Scan
	class          string
	slot           int // of the cursor; anySlot for "0"
	only, matching int // the slots of SLOT and of MATCH
}

func parseScan(c *command.Ctx) (r scanRequest, err error) {
	r = scanRequest{Scan: command.Scan{Count: 10}, slot: anySlot, only: anySlot, matching: anySlot}
	a := c.Args(2)
	for a.More() {
		switch {
		case a.Option("type"):
			r.class = a.TypeName()
		case !a.Option("slot"):
			a.ScanOption(&r.Scan)
		case r.only != anySlot:
			a.Fail(errorf("SLOT option can only be specified once"))
		default:
			r.only = a.Slot()
		}
	}
	if slot, ok := hashslot.PatternSlot(r.Pattern); ok && r.Pattern != nil {
		r.matching = slot
	}
	if a.Err() != nil || string(c.Arg(1)) == "0" {
		return r, a.Err()
	}
	from, rest, _ := strings.Cut(string(c.Arg(1)), "-")
	tag, position, _ := strings.Cut(rest, "-")
	if r.Cursor, err = strconv.ParseUint(position, 10, 64); err != nil {
		return r, errorf("Invalid cursor")
	}
	r.slot = hashslot.Slot([]byte(tag))
	if r.only != anySlot && r.only != r.slot {
		return r, errorf("Cursor slot mismatch with SLOT argument")
	}
	if from != fingerprint() {
		r.Cursor = 0
	}
	return r, nil
}

// scan is CLUSTERSCAN cursor [MATCH pattern] [COUNT n] [TYPE name] [SLOT slot].
func (sc scanner) scan(s *slots.Service, c *command.Ctx) error {
	r, err := parseScan(c)
	if err != nil {
		return err
	}
	var keys [][]byte
	next, position := hashslot.Slots, uint64(0)
	switch wanted := max(r.only, r.matching); {
	case r.only != r.matching && min(r.only, r.matching) != anySlot: // no key is in both
	case r.slot == anySlot || r.slot < wanted:
		next = max(wanted, 0)
	case wanted == anySlot || wanted == r.slot:
		last, v := r.slot, s.View()
		for wanted == anySlot && last+1 < hashslot.Slots && v.Owner(last+1) == v.Owner(r.slot) {
			last++
		}
		next, position = c.Tx.HashSlots().ScanRange(r.slot, last, r.Cursor, r.Count, func(o value.Object) {
			if r.Matches(o.Rec.Key()) && (r.class == "" || r.class == o.TypeName()) && !c.Tx.Expiry().Hides(o) {
				keys = append(keys, o.Rec.Key())
			}
		})
		if wanted != anySlot && next > last {
			next = hashslot.Slots
		}
	}
	c.W.Array(2)
	c.W.BulkString(sc.cursor(next, position))
	c.W.Array(len(keys))
	for _, key := range keys {
		c.W.Bulk(key)
	}
	return nil
}
