package verify

import (
	"crypto/sha256"
	"hash"

	"sigrun/internal/base/clock"
	_ "sigrun/internal/module/builtin" // for the loaders of the module types
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/storage/value"
	"sigrun/internal/tools/shared/remote"
)

// fromDump is for types whose content no command shows. It compares the numbers that some commands
// return, and has the whole content from DUMP as a detail.
func fromDump(commands ...string) func(*reader) {
	return func(r *reader) {
		r.summary(commands)
		r.queue.try(remote.Command{"DUMP", r.key}, func(payload client.Reply) {
			content, err := r.queue.contentOf(payload)
			if err != nil {
				r.opaque = true
				return
			}
			r.addDetail(content)
		})
	}
}

// contentOf hashes a payload of DUMP. It loads the value, because the payloads of equal values differ.
func (q *queue) contentOf(payload client.Reply) (sum string, err error) {
	if payload.Err != nil {
		return "", payload.Err
	}
	if q.values == nil {
		if q.values, err = rdbstat.New(clock.Real, nil); err != nil {
			return "", err
		}
	}

	h := partHash{sha256.New()}
	err = q.values.Payload([]byte(payload.Text), func(o value.Object) {
		if stable := o.Class().StableDigest; stable != nil {
			stable(h, o)
			return
		}
		o.Class().Digest(h, o)
	})
	return string(h.Sum(nil)), err
}

// partHash implements value.Digester for types whose parts have an order.
type partHash struct{ hash.Hash }

// Part implements value.Digester.
func (h partHash) Part(b []byte) { h.Unordered(b) }

// Unordered implements value.Digester.
func (h partHash) Unordered(parts ...[]byte) { h.Write(resp.AppendCommand(nil, parts...)) }
