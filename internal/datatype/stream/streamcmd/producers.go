package streamcmd

import (
	"cmp"
	"encoding/binary"
	"math/bits"

	"github.com/zeebo/xxh3"

	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
)

const (
	errIDMPExplicit = command.ReplyError("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
	errIDMPTwice    = command.ReplyError("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
	errIDMPProducer = command.ReplyError("ERR syntax error, IDMP requires a non-empty producer ID")
	errIDMPIID      = command.ReplyError("ERR syntax error, IDMP requires a non-empty idempotent ID")
	errIDMPAuto     = command.ReplyError("ERR syntax error, IDMPAUTO requires a non-empty producer ID")

	errRecordProducer = command.ReplyError("ERR producer ID must be non-empty")
	errRecordIID      = command.ReplyError("ERR idempotent ID must be non-empty")
	errRecordEntry    = command.ReplyError("ERR No such message in stream")
	errRecordConflict = command.ReplyError("ERR IID already exists for this producer with a different stream ID")

	errConfigNothing = command.ReplyError("ERR At least one parameter must be specified")
)

// message identifies what an idempotent producer sends.
type message struct {
	producer []byte // nil for an ordinary XADD
	iid      []byte // nil if derive has yet to compute it
}

// option reads IDMP producer iid or IDMPAUTO producer, if one of them comes next.
func (m *message) option(a *command.Args) bool {
	explicit := a.Left() > 2 && a.Flag("idmp")
	if !explicit && !a.Option("idmpauto") {
		return false
	}
	if m.producer != nil {
		a.Fail(errIDMPTwice)
	}
	if explicit {
		m.producer, m.iid = nonEmpty(a, errIDMPProducer), nonEmpty(a, errIDMPIID)
	} else {
		m.producer = nonEmpty(a, errIDMPAuto)
	}
	return true
}

// nonEmpty takes an argument, and fails with err if it is empty.
func nonEmpty(a *command.Args, err error) []byte {
	b := a.Next()
	if len(b) == 0 {
		a.Fail(err)
	}
	return b
}

// derive computes the IID from the entry's fields and values, unless the producer has given one. Files and replicas
// share these IIDs with Redis, so this is its formula. Sum and xor make it independent of the order of the pairs.
func (m *message) derive(pairs [][]byte) {
	if m.iid != nil {
		return
	}
	var sum, xor xxh3.Uint128
	for ; len(pairs) > 0; pairs = pairs[2:] {
		h := hashPair(pairs[0], pairs[1])
		sum.Lo, sum.Hi = sum.Lo+h.Lo, sum.Hi+h.Hi
		xor.Lo, xor.Hi = xor.Lo^h.Lo, xor.Hi^h.Hi
	}
	m.iid = binary.LittleEndian.AppendUint64(make([]byte, 0, 16), sum.Lo^bits.RotateLeft64(xor.Hi, 1))
	m.iid = binary.LittleEndian.AppendUint64(m.iid, sum.Hi^bits.RotateLeft64(xor.Lo, 1))
}

// hashPair is the 128-bit XXH3 of the field, its length and the value.
func hashPair(field, value []byte) xxh3.Uint128 {
	var length [8]byte
	binary.LittleEndian.PutUint64(length[:], uint64(len(field)))
	var h xxh3.Hasher
	for _, part := range [...][]byte{field, length[:], value} {
		_, _ = h.Write(part) // Write never fails
	}
	return h.Sum128()
}

// record makes the command's stream, which exists, remember that m has become the entry with this ID.
func (m *message) record(c *command.Ctx, id streamlog.ID) {
	key := c.Keys[0]
	value, s, _, _ := mutate(c, key)
	producers := s.Producers()
	if sum := producers.Summary(); !sum.InUse { // a replica may have other settings
		propagateRetention(c, sum.Retention)
	}
	producers.Add(m.producer, streamlog.Record{IID: m.iid, ID: id})
	value.List()
	if c.Propagating() {
		l := newLine(wordXIDMPRecord, key.B, m.producer, m.iid)
		l.id(id)
		l.propagateRecent(c)
	}
}

func propagateRetention(c *command.Ctx, r streamlog.Retention) {
	l := newLine(wordXCfgSet, c.Keys[0].B, wordDuration)
	l.int(int64(r.Seconds))
	l.word(wordMaxSize)
	l.int(int64(r.Records))
	l.propagateRecent(c)
}

// runXIDMPRecord answers XIDMPRECORD key producer iid id: OK.
func runXIDMPRecord(c *command.Ctx) error {
	a := c.Args(2)
	args := a.Take(3)
	if a.Err() != nil {
		return a.Err()
	}
	msg := message{producer: args[0], iid: args[1]}
	id, err := parseID(args[2])
	switch {
	case err != nil:
		return err
	case len(msg.producer) == 0:
		return errRecordProducer
	case len(msg.iid) == 0:
		return errRecordIID
	}
	m, s, err := existing(c)
	if err != nil {
		return err
	}
	// Skip these checks on replay: the primary may have expired an earlier record sooner than we did, and a rewritten
	// AOF has records for deleted entries.
	if !fromPrimary(c) {
		earlier, known := s.Producers().Find(msg.producer, msg.iid)
		switch {
		case !hasEntry(s, id):
			return errRecordEntry
		case known && earlier != id:
			return errRecordConflict
		case known:
			c.W.OK()
			return nil
		}
	}
	m.Amended(1)
	msg.record(c, id)
	c.W.OK()
	return nil
}

// parseRetention reads [IDMP-DURATION seconds] [IDMP-MAXSIZE n]. What is not given is 0.
func parseRetention(c *command.Ctx) (r streamlog.Retention, err error) {
	a := c.Args(2)
	read := func(to *int, name string, most int, unit string) {
		if *to != 0 {
			a.Failf("ERR %s specified multiple times", name)
		}
		n := a.Int()
		if n < 1 || n > int64(most) {
			a.Failf("ERR %s must be between 1 and %d %s", name, most, unit)
		}
		*to = int(n)
	}
	a.Need(errConfigNothing)
	for a.More() {
		switch {
		case a.Option("idmp-duration"):
			read(&r.Seconds, "IDMP-DURATION", streamlog.MaxSeconds, "seconds")
		case a.Option("idmp-maxsize"):
			read(&r.Records, "IDMP-MAXSIZE", streamlog.MaxRecords, "entries")
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	return r, a.Err()
}

// runXCfgSet answers XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE n]: OK. A change forgets all producers.
func runXCfgSet(c *command.Ctx) error {
	m, s, err := existing(c)
	if err != nil {
		return err
	}
	r, err := parseRetention(c)
	if err != nil {
		return err
	}
	producers := s.Producers()
	was := producers.Summary()
	r.Seconds, r.Records = cmp.Or(r.Seconds, was.Seconds), cmp.Or(r.Records, was.Records)
	// A primary propagates XCFGSET only if it changed something there, so always apply it on replay.
	if r != was.Retention || !was.InUse || fromPrimary(c) {
		producers.Use()
		producers.SetRetention(r)
		m.Amended(1)
		m.List()
		propagateRetention(c, r)
	}
	c.W.OK()
	return nil
}
