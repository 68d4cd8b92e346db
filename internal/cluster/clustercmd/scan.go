package clustercmd

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// A cursor of CLUSTERSCAN is "fingerprint-{tag}-position". The tag hashes to the slot, so clients route the cursor like
// a key. The position is valid only on a server with the same fingerprint. Any other server rescans the slot from its
// start.
//
// While a slot moves key by key, its keys are on two nodes. They move in one direction, so a scan finds them all if it
// covers the source first and then the target. A letter after the fingerprint says which of the two it has reached.
const (
	atOwner  = ""
	atSource = "s"
	atTarget = "t"
)

const errSlotHidden = command.RouteError("TRYAGAIN The slot of this cursor is moving")

const (
	// anySlot stands for a missing option SLOT, or a pattern that matches keys in several slots.
	anySlot = -1
	// endOfScan is the slot of the cursor "0", with which a scan ends.
	endOfScan = hashslot.Slots

	defaultScanCount = 10
)

// slotTags returns a hash tag for each slot. It computes them when it is first called.
var slotTags = sync.OnceValue(shortestTags)

// shortestTags returns the first of the shortest alphanumeric strings that hash to each slot.
func shortestTags() []string {
	const digits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	tags := make([]string, hashslot.Slots)
	missing := len(tags)
	var buf [3]byte // three characters reach all slots
	for n := 1; missing > 0; n++ {
		// Bijective numeration makes the n-th string, in the order of length and then of digits.
		start := len(buf)
		for rest := n; rest > 0; rest = (rest - 1) / len(digits) {
			start--
			buf[start] = digits[(rest-1)%len(digits)]
		}
		if slot := hashslot.Slot(buf[start:]); tags[slot] == "" {
			tags[slot] = string(buf[start:])
			missing--
		}
	}
	return tags
}

// fingerprint returns a short string that identifies this process's scan order, which depends on hash-seed.
func fingerprint() string {
	const bitsPerChar = 6
	var text [6]byte
	h := dict.Hash([]byte("clusterscan"))
	for i := range text {
		text[i] = '0' + byte(h%(1<<bitsPerChar))
		h >>= bitsPerChar
	}
	return string(text[:])
}

// formatCursor returns the cursor for a position in a slot.
func formatCursor(slot int, side string, position uint64) string {
	switch {
	case slot == endOfScan:
		return "0"
	case position == 0:
		return "0" + side + "-{" + slotTags()[slot] + "}-0"
	}
	return fmt.Sprintf("%s-{%s}-%d", fingerprint()+side, slotTags()[slot], position)
}

// scanRequest is the arguments of CLUSTERSCAN.
type scanRequest struct {
	command.Scan
	typeName    string // the TYPE option; "" for any type
	cursorSlot  int    // the cursor's slot; anySlot for the cursor "0"
	origin      string // the cursor's fingerprint, plus atSource or atTarget during a migration
	optionSlot  int    // the SLOT option, or anySlot
	patternSlot int    // the only slot that the MATCH pattern can match, or anySlot
}

func parseScan(c *command.Ctx) (r scanRequest, err error) {
	r = scanRequest{cursorSlot: anySlot, optionSlot: anySlot, patternSlot: anySlot}
	r.Count = defaultScanCount
	a := c.Args(2)
	for a.More() {
		switch {
		case a.Option("type"):
			r.typeName = a.TypeName()
		case !a.Option("slot"):
			a.ScanOption(&r.Scan)
		case r.optionSlot != anySlot:
			a.Fail(errorf("SLOT option can only be specified once"))
		default:
			r.optionSlot = a.Slot()
		}
	}
	if a.Err() != nil {
		return r, a.Err()
	}
	if slot, ok := hashslot.PatternSlot(r.Pattern); ok && r.Pattern != nil {
		r.patternSlot = slot
	}
	err = r.parseCursor(string(c.Arg(1)))
	return r, err
}

func (r *scanRequest) parseCursor(cursor string) error {
	if cursor == "0" {
		return nil
	}
	origin, rest, _ := strings.Cut(cursor, "-")
	tag, positionText, _ := strings.Cut(rest, "-")
	position, err := strconv.ParseUint(positionText, 10, 64)
	if err != nil {
		return errorf("Invalid cursor")
	}

	r.cursorSlot = hashslot.Slot([]byte(tag))
	if r.optionSlot != anySlot && r.optionSlot != r.cursorSlot {
		return errorf("Cursor slot mismatch with SLOT argument")
	}
	r.origin, r.Cursor = origin, position
	return nil
}

// clusterScan is CLUSTERSCAN cursor [MATCH pattern] [COUNT n] [TYPE name] [SLOT slot].
func clusterScan(s slotKeeper, c *command.Ctx) error {
	r, err := parseScan(c)
	if err != nil {
		return err
	}
	keys, cursor, err := r.run(c, s.View())
	if err != nil {
		return err
	}

	c.W.Array(2)
	c.W.BulkString(cursor)
	c.W.Array(len(keys))
	for _, key := range keys {
		c.W.Bulk(key)
	}
	return nil
}

// run returns the next keys and the next cursor. The error is a *command.Wait if a slow command blocks the scan.
func (r *scanRequest) run(c *command.Ctx, v *topology.View) (keys [][]byte, cursor string, err error) {
	only := max(r.optionSlot, r.patternSlot) // the one slot to scan, or anySlot
	contradicts := r.optionSlot != anySlot && r.patternSlot != anySlot && r.optionSlot != r.patternSlot
	switch {
	case contradicts, only != anySlot && r.cursorSlot > only:
		return nil, formatCursor(endOfScan, atOwner, 0), nil
	case r.cursorSlot == anySlot, r.cursorSlot < only: // send the client to the owner of the first slot
		return nil, formatCursor(max(only, 0), atOwner, 0), nil
	}

	slots, side := c.Tx.HashSlots(), sideOf(v, r.cursorSlot)
	switch {
	case slots.Hidden(r.cursorSlot): // routing cannot make a running script wait
		return nil, "", errSlotHidden
	case side == atSource && strings.HasSuffix(r.origin, atTarget):
		return nil, "", route.Redirection("ASK", r.cursorSlot, &v.Migrating[r.cursorSlot].Address, clientOf(c))
	case r.origin != fingerprint()+side:
		r.Cursor = 0
	}
	last := r.cursorSlot
	if only == anySlot && side == atOwner {
		last = endOfRange(v, slots, r.cursorSlot)
	}
	next, position, stall := slots.ScanRange(r.cursorSlot, last, r.Cursor, r.Count, func(o value.Object) {
		matches := r.Matches(o.Rec.Key()) && (r.typeName == "" || r.typeName == o.TypeName())
		if matches && !c.Tx.Expiry().Hides(o) {
			keys = append(keys, bytes.Clone(o.Rec.Key()))
		}
	})
	switch {
	case stall.Exists():
		return nil, "", command.WaitForStall(stall)
	case next <= last:
		return keys, formatCursor(next, side, position), nil
	case side == atSource:
		return keys, formatCursor(last, atTarget, 0), nil
	case only != anySlot:
		next = endOfScan
	}
	return keys, formatCursor(next, atOwner, 0), nil
}

// sideOf returns this node's role in a key-by-key migration of slot, or atOwner if the slot is here and not migrating.
func sideOf(v *topology.View, slot int) string {
	switch {
	case !v.ShardSlots().Has(slot):
		return atTarget
	case v.Migrating[slot] != nil:
		return atSource
	}
	return atOwner
}

// endOfRange returns the end of the run of slots from first that this shard owns and that are neither migrating nor
// hidden. The cursor for the slot after the run goes through routing, which delays or redirects the client.
func endOfRange(v *topology.View, slots keyspace.HashSlots, first int) int {
	last := first
	for last+1 < hashslot.Slots && sideOf(v, last+1) == atOwner && !slots.Hidden(last+1) {
		last++
	}
	return last
}
