package dataset

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/tools/shared/remote"
)

// One RESTORE needs room for the whole plain value at once, which a server that compresses or offloads it may never
// have. It also blocks the server, and has to fit proto-max-bulk-len. So a large collection is built under another
// name, with the commands that an AOF would use, and then renamed. No client ever sees a part of it.

const (
	largeBytes = 8 << 20   // the plain size from which a collection is copied in pieces
	pieceBytes = 256 << 10 // about how much one transaction adds
)

// isLarge reports whether a payload is copied in pieces to a server that reads an RDB version.
func isLarge(payload string, version int) bool {
	const bestRatio = 100 // of LZF
	if len(payload) < largeBytes/bestRatio || version < rdb.VersionRedis70 {
		return false
	}
	typ, body, err := rdb.ParseDump([]byte(payload), rdb.DumpOptions{Relaxed: true})
	if err != nil || typ == rdb.TypeString || typ == rdb.TypeModule2 { // the target will say what is wrong
		return false
	}
	size, err := rdb.PlainSize(typ, body)
	return err == nil && size >= largeBytes
}

// elementWords says of the commands that add any number of elements how many words each has.
var elementWords = map[string]int{"RPUSH": 1, "SADD": 1, "HMSET": 2, "ZADD": 2}

// eachPiece calls visit with the commands that build a large value under a name, about pieceBytes at a time.
func eachPiece(payload, name string, visit func([]remote.Command) error) error {
	values, err := rdbstat.New(clock.Real, nil)
	if err != nil {
		return err
	}
	defer values.Close()
	var text []byte
	err = values.Payload([]byte(payload), func(o value.Object) {
		text = o.Class().AppendCommands(nil, []byte(name), o)
	})
	if err != nil {
		return err
	}

	var piece []remote.Command
	groups, isStream := rdb.WithoutEntries([]byte(payload))
	if isStream {
		piece = append(piece, remote.Command{"RESTORE", name, "0", string(groups)})
	}
	var size int
	for in := bufio.NewReader(bytes.NewReader(text)); ; {
		parsed, err := client.ReadReply(in)
		if err != nil { // the end
			return visit(piece)
		}
		command := parsed.Texts()
		if isStream && command[0] != "XADD" && command[0] != "XSETID" {
			continue
		}
		words := elementWords[command[0]]
		for element := range slices.Chunk(command[2:], cmp.Or(words, len(command))) {
			if size >= pieceBytes {
				if err := visit(piece); err != nil {
					return err
				}
				piece, size = nil, 0
			}
			if words == 0 || len(piece) == 0 || piece[len(piece)-1][0] != command[0] {
				piece = append(piece, slices.Clone(command[:2]))
			}
			piece[len(piece)-1] = append(piece[len(piece)-1], element...)
			for _, word := range element {
				size += len(word) + len("$0\r\n\r\n")
			}
		}
	}
}

// restoreInPieces gives the target a large value. It first deletes the value that it replaces, which takes the room.
func (v Value) restoreInPieces(ctx context.Context, target *remote.Conn, keepExisting bool) error {
	var slot hashslot.SlotSet
	slot.Add(hashslot.Slot([]byte(v.Key)))
	partial := nameAfter(v.Key, "sigrun_partial", &slot) // the next run removes what a killed one has left
	exists := remote.Command{"EXISTS", partial}
	rename, obsolete := "RENAME", remote.Command{"UNLINK", partial, v.Key}
	if keepExisting {
		rename, obsolete = "RENAMENX", obsolete[:2]
	}
	if _, err := target.Do(ctx, obsolete...); err != nil {
		return err
	}
	defer target.Do(context.WithoutCancel(ctx), "UNLINK", partial)

	var existed bool
	add := func(piece []remote.Command) error {
		results, err := transact(ctx, target, slices.Concat([]remote.Command{exists}, piece, []remote.Command{exists}))
		if err == nil && existed && results[0].Int() == 0 {
			return fmt.Errorf("%s has evicted or deleted it during the copy", target.Addr)
		}
		existed = err == nil && results[len(results)-1].Int() == 1
		return err
	}
	err := eachPiece(v.Payload, partial, add)
	if err == nil && v.Expiry > 0 {
		err = add([]remote.Command{{"PEXPIREAT", partial, strconv.FormatInt(v.Expiry, 10)}})
	}
	if err != nil || !existed { // it may have expired
		return err
	}
	if _, err = target.Do(ctx, rename, partial, v.Key); v.Expiry > 0 && remote.Refused(err, "no such key") {
		return nil
	}
	return err
}

// transact runs commands in a transaction, and returns the results. A server that is out of memory runs none of
// them, so they can be repeated while it frees some.
func transact(ctx context.Context, target *remote.Conn, commands []remote.Command) (results []client.Reply, err error) {
	giveUpAt := clock.Real.Mono().Add(oomTimeout)
	err = remote.Poll(ctx, func() (done bool, err error) {
		if _, err := target.Do(ctx, "MULTI"); err != nil { // the commands must not run without it
			return false, err
		}
		replies, err := target.DoAll(ctx, append(commands, remote.Command{"EXEC"})...)
		if remote.Refused(err, "OOM") && clock.Real.Mono() < giveUpAt {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		results = replies[len(replies)-1].Elems
		for _, result := range results {
			err = cmp.Or(err, result.Err)
		}
		return true, err
	})
	return results, err
}

// nameAfter returns a name in one of the slots, which may be nil. It begins with key, because ACL rules go by prefixes.
func nameAfter(key, word string, slots *hashslot.SlotSet) string {
	for n := 0; ; n++ {
		name := key + ":" + word + ":" + strconv.Itoa(n)
		if slots == nil || slots.Has(hashslot.Slot([]byte(name))) {
			return name
		}
	}
}
