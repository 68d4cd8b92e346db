package migratecmd

import (
	"cmp"
	"strconv"
	"strings"

	"sigrun/internal/net/resp"
)

// noDB is the database of a connection of which it is not known.
const noDB = -1

// transfer is one request on one connection.
type transfer struct {
	*conn
	request *Request

	taken    []bool // by item
	answered bool   // the target has sent a reply
	refusal  error  // the first one that is final
}

// run stores all items, in older versions as far as the target needs that. Only the target's
// refusal shows that, so no value is downgraded by a guess.
func (t *transfer) run() error {
	if err := t.liftLimits(); err != nil {
		return err
	}
	pending := make([]int, len(t.request.Items))
	for i := range pending {
		pending[i] = i
	}
	before := t.refusedVersions
	for len(pending) > 0 {
		tooNew, err := t.round(pending)
		if err != nil {
			return err
		}
		if len(tooNew) > 0 {
			t.refusedVersions++
		}
		pending = tooNew
	}
	if t.refusedVersions > before && t.request.Downgraded != nil {
		t.request.Downgraded(t.refusedVersions - 1)
	}
	return t.refusal
}

// liftLimits waits for the reply, because the target parses ahead. After a refusal the limits may
// still be high enough.
func (t *transfer) liftLimits() error {
	if !t.request.Large || t.askedForLarge {
		return nil
	}
	t.askedForLarge = true
	b, logins := t.appendLogin(nil)
	if err := t.write(resp.AppendCommand(b, "LIFTLIMITS"), t.request.Timeout); err != nil {
		return err
	}
	_, err := t.replies(logins + 1)
	return err
}

// appendLogin returns how many commands it has appended.
func (t *transfer) appendLogin(b []byte) (_ []byte, commands int) {
	if len(t.request.Auth) == 0 {
		return b, 0
	}
	return appendAuth(b, t.request), 1
}

// replies reads n replies, and returns the first refusal among them.
func (t *transfer) replies(n int) (refusal, err error) {
	for range n {
		said, err := t.reply(t.request.Timeout)
		if err != nil {
			return nil, err
		}
		t.answered = true
		refusal = cmp.Or(refusal, said)
	}
	return refusal, nil
}

// round sends the items with these indexes, and returns those that are worth sending in an older version.
func (t *transfer) round(items []int) (tooNew []int, err error) {
	head, commands := t.appendLogin(nil)
	if t.db != t.request.DB {
		head = resp.AppendCommand(head, "SELECT", strconv.FormatInt(t.request.DB, 10))
		commands++
	}
	t.db = noDB
	sent, err := t.send(head, items)
	if err != nil {
		return nil, err
	}
	misplaced, err := t.replies(commands) // without AUTH and SELECT the items go to the wrong place
	if err != nil {
		return nil, err
	}
	t.refusal = cmp.Or(t.refusal, misplaced)
	for _, i := range sent {
		said, err := t.replies(1)
		switch {
		case err != nil:
			return nil, err
		case misplaced != nil:
		case refusesVersion(said) && t.refusedVersions < len(t.request.Older):
			tooNew = append(tooNew, i)
		default:
			t.taken[i], t.refusal = said == nil, cmp.Or(t.refusal, said)
		}
	}
	if misplaced == nil {
		t.db = t.request.DB
	}
	return tooNew, nil
}

func refusesVersion(said error) bool {
	return said != nil && strings.Contains(said.Error(), "DUMP payload version")
}

// send writes b and then the items, and returns those that the target's version can hold.
func (t *transfer) send(b []byte, items []int) (sent []int, err error) {
	for _, i := range items {
		item := t.request.Items[i]
		if t.refusedVersions > 0 {
			if item.Payload, err = t.request.Older[t.refusedVersions-1](item.Payload); err != nil {
				t.refusal = cmp.Or(t.refusal, err)
				continue
			}
		}
		b, sent = item.append(b, t.request), append(sent, i)
		if len(b) < writeSize {
			continue
		}
		if err := t.write(b, t.request.Timeout); err != nil {
			return nil, err
		}
		b = b[:0]
	}
	return sent, t.write(b, t.request.Timeout)
}

func (it *Item) append(b []byte, r *Request) []byte {
	args := [][]byte{[]byte("RESTORE"), it.Key, strconv.AppendInt(nil, it.TTL, 10), it.Payload, []byte("REPLACE")}
	if r.Asking {
		args[0] = []byte("RESTORE-ASKING")
	}
	if !r.Replace {
		args = args[:4]
	}
	return resp.AppendCommand(b, args...)
}
