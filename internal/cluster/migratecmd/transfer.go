package migratecmd

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/logs"
)

// request is keys to store on a target. It has only their payloads, so it needs no lock.
type request struct {
	host    string
	port    uint16
	db      int64
	auth    []string      // the arguments of AUTH: none, a password, or a user and a password
	timeout time.Duration // for the dial, and for each write and read

	items    []item
	replace  bool
	asking   bool // send RESTORE-ASKING, for a node that imports the slot
	large    bool // the target should lift its limits on the size of requests first
	compress bool // compress payloads that are converted to an older RDB version

	logf logs.Func
}

// item is the arguments of one RESTORE.
type item struct {
	key     []byte
	ttl     int64 // in milliseconds; 0 if the key never expires
	payload []byte
}

// transfer is one request on one connection.
type transfer struct {
	conn    *conn
	request *request
	reused  bool // the connection has logged in for an earlier request

	stored   []bool // whether the target stored each of request.items
	answered bool   // the target has sent a reply
	refusal  error  // the first rejection that will not be retried
}

// errLoginRefused ends a transfer on a reused connection before it has sent a key.
var errLoginRefused = errors.New("the connection cannot log in again")

func newTransfer(c *conn, r *request) *transfer {
	return &transfer{conn: c, request: r, stored: make([]bool, len(r.items))}
}

// run stores all items on the target. It falls back to an older RDB version only after the target has rejected a newer
// one, so no value is downgraded needlessly.
func (t *transfer) run() error {
	if t.reused && !t.conn.logInAgain(t.request) {
		return errLoginRefused
	}
	if err := t.liftLimits(); err != nil {
		return err
	}
	if err := t.askAge(); err != nil {
		return err
	}

	pending := make([]int, len(t.request.items))
	for i := range pending {
		pending[i] = i
	}
	refusedBefore := t.conn.refusedVersions
	for len(pending) > 0 {
		tooNew, err := t.round(pending)
		if err != nil {
			return err
		}
		if len(tooNew) > 0 {
			t.conn.refusedVersions++
		}
		pending = tooNew
	}

	if t.conn.refusedVersions > refusedBefore {
		t.olderVersion().logLoss(t.request)
	}
	return t.refusal
}

// olderVersion returns the version to send, if the target pads listpacks or has refused ours.
func (t *transfer) olderVersion() olderVersion {
	if t.conn.refusedVersions == 0 {
		return olderVersion{version: rdb.VersionValkey90}
	}
	return olderVersions[t.conn.refusedVersions-1]
}

// liftLimits sends LIFTLIMITS if the request has large values. It waits for the reply, because the target parses
// pipelined requests ahead of running them. It ignores an error reply, since the limits may be high enough anyway.
func (t *transfer) liftLimits() error {
	if !t.request.large || t.conn.liftedLimits {
		return nil
	}
	t.conn.liftedLimits = true
	_, err := t.ask("LIFTLIMITS")
	return err
}

// askAge tells Valkey 9.0 from 9.1 if an item depends on that. Both accept our RDB version, but 9.0 would misread the
// item later. Only 9.1 knows MSETEX, which does nothing without arguments.
func (t *transfer) askAge() error {
	dependsOnAge := func(it item) bool { return rdb.NeedsKnownReader(it.payload) }
	if t.conn.askedAge || !slices.ContainsFunc(t.request.items, dependsOnAge) {
		return nil
	}
	refusal, err := t.ask("MSETEX")
	t.conn.askedAge = true
	t.conn.pads = refusal != nil && strings.Contains(refusal.Error(), "unknown command")
	return err
}

// ask logs in if necessary, sends a command, and waits for its reply.
func (t *transfer) ask(command string) (refusal, err error) {
	b, commands := t.login()
	if err := t.conn.write(resp.AppendCommand(b, command), t.request.timeout); err != nil {
		return nil, err
	}
	if _, err := t.readReplies(commands); err != nil {
		return nil, err
	}
	return t.readReplies(1)
}

// login returns the AUTH that the connection needs, if any, and the number of commands in it.
func (t *transfer) login() (b []byte, commands int) {
	if t.reused || len(t.request.auth) == 0 {
		return nil, 0
	}
	return appendAuth(nil, t.request.auth), 1
}

// readReplies reads n replies, and returns the first refusal among them.
func (t *transfer) readReplies(n int) (first, err error) {
	for range n {
		refusal, err := t.conn.readStatus(t.request.timeout)
		if err != nil {
			return nil, err
		}
		t.answered = true
		first = cmp.Or(first, refusal)
	}
	return first, nil
}

// round sends the items with these indexes in one pipeline. It returns those that are worth sending
// in an older version.
func (t *transfer) round(items []int) (tooNew []int, err error) {
	setup, commands := t.login()
	if t.conn.db != t.request.db {
		setup = resp.AppendCommand(setup, "SELECT", strconv.FormatInt(t.request.db, 10))
		commands++
	}
	t.conn.db = unknownDB
	sent, err := t.send(setup, items)
	if err != nil {
		return nil, err
	}

	setupRefusal, err := t.readReplies(commands)
	if err != nil {
		return nil, err
	}
	if setupRefusal != nil { // AUTH or SELECT failed, so the items are not in the right database
		t.refusal = cmp.Or(t.refusal, setupRefusal)
		_, err = t.readReplies(len(sent))
		return nil, err
	}

	for _, i := range sent {
		refusal, err := t.readReplies(1)
		switch {
		case err != nil:
			return nil, err
		case refusal == nil:
			t.stored[i] = true
		case refusesVersion(refusal) && t.conn.refusedVersions < len(olderVersions):
			tooNew = append(tooNew, i)
		default:
			t.refusal = cmp.Or(t.refusal, refusal)
		}
	}
	t.conn.db = t.request.db
	return tooNew, nil
}

// send writes the commands in setup and then the items. It leaves out those that the target's version cannot hold, and
// returns the others.
func (t *transfer) send(setup []byte, items []int) (sent []int, err error) {
	r, w := t.request, &resp.Writer{Buf: setup}
	var arena bigbuf.Arena
	var converted []byte
	defer func() { arena.Close(converted) }()
	for _, i := range items {
		it := r.items[i]
		if t.conn.refusedVersions > 0 || t.conn.pads {
			converted = arena.Reset(converted)
			it.payload, err = t.olderVersion().convert(converted, it.payload, r.compress)
			if err != nil {
				t.refusal = cmp.Or(t.refusal, err)
				continue
			}
			converted = it.payload
		}
		if err := t.writeRestore(w, it); err != nil {
			return nil, err
		}
		sent = append(sent, i)
	}
	return sent, t.conn.write(w.Buf, r.timeout)
}

// writeRestore adds the command for an item to w, which buffers the connection.
func (t *transfer) writeRestore(w *resp.Writer, it item) error {
	r, name, words := t.request, "RESTORE", 4
	if r.asking {
		name = "RESTORE-ASKING"
	}
	if r.replace {
		words++
	}
	w.Array(words)
	w.BulkString(name)
	w.Bulk(it.key)
	w.BulkInt(it.ttl)
	w.BulkHeader(len(it.payload))
	for piece := range slices.Chunk(it.payload, writeSize) {
		w.RawBytes(piece)
		if len(w.Buf) < writeSize {
			continue
		}
		if err := t.conn.write(w.Buf, r.timeout); err != nil {
			return err
		}
		w.Buf = w.Buf[:0]
	}
	w.BulkEnd()
	if r.replace {
		w.BulkString("REPLACE")
	}
	return nil
}
