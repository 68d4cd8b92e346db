package stringcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// setArgs is SET parsed, and every command that is a SET by another name. Its
// slices are views.
type setArgs struct {
	guard
	key    keyspace.Key
	value  []byte
	get    bool // answer with the old value
	expiry command.Expiry
}

// parseSet reads SET key value [NX|XX|IFEQ old|IFNE old|IFDEQ digest|IFDNE digest] [GET]
// [EX s|PX ms|EXAT s|PXAT ms|KEEPTTL].
func parseSet(c *command.Ctx) (s setArgs, err error) {
	s.key, s.value = c.Keys[0], c.Arg(2)
	a := c.Args(3)
	for a.More() {
		switch {
		case a.Flag("get"):
			s.get = true
		case s.when.allows(ifAbsent) && a.Flag("nx"):
			s.when = ifAbsent
		case s.when.allows(ifPresent) && a.Flag("xx"):
			s.when = ifPresent
		case a.Expiry(&s.expiry):
		case a.KeepTTL(&s.expiry):
		case s.when != ifEqual && s.takeComparison(&a):
		case c.Replayed() && s.takeRedisExtra(&a):
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	return s, a.Err()
}

// takeRedisExtra consumes an option that only Redis accepts after a comparison and passes on to its replicas: a second
// IFEQ, NX or XX. NX and XX can be ignored, because they must have held on the primary.
func (s *setArgs) takeRedisExtra(a *command.Args) bool {
	return s.when.compares() && (s.takeComparison(a) || a.Flag("nx") || a.Flag("xx"))
}

// runSet answers SET: OK; with GET the old value; nil if the condition failed.
func runSet(c *command.Ctx) error {
	if len(c.Argv) == 3 {
		store(c, c.Keys[0], c.Arg(2), keyspace.NoExpiry)
		c.W.OK()
		return nil
	}
	if len(c.Argv) == 5 { // the usual write to a cache is a SETEX or PSETEX, and needs no general parser
		seconds := command.Is(c.Arg(3), "ex")
		if seconds || command.Is(c.Arg(3), "px") {
			return setFor(c, c.Arg(0), c.Arg(2), c.Arg(4), seconds)
		}
	}
	s, err := parseSet(c)
	if err != nil {
		return err
	}
	return s.run(c)
}

// runGetSet answers GETSET key value: the old value, or nil.
func runGetSet(c *command.Ctx) error {
	s := setArgs{key: c.Keys[0], value: c.Arg(2), get: true}
	if err := s.run(c); err != nil {
		return err
	}
	c.Effect(wordSet, s.key.B, s.value)
	return nil
}

// run does what s says and answers.
func (s *setArgs) run(c *command.Ctx) error {
	at, err := s.expiry.At(c)
	if err != nil {
		return err
	}
	old, found, err := s.old(c)
	if err != nil {
		return err
	}
	ok, err := s.holds(old, found)
	if err != nil {
		return err
	}
	switch {
	case s.get:
		ok = c.ReplyFirst(func() { reply(c.W, old, found) }) && ok
	case ok:
		c.W.OK()
	default:
		c.W.Null()
	}
	switch {
	case !ok:
	case s.expiry.Timed() && c.Tx.Expiry().Past(at):
		c.ExpireNow(s.key)
	default:
		store(c, s.key, s.value, at)
		s.propagate(c, at)
	}
	return nil
}

// old looks up the key's current value, if GET or a condition needs it.
func (s *setArgs) old(c *command.Ctx) (o value.Object, found bool, err error) {
	switch {
	case s.get:
		return read(c, s.key)
	case s.when.compares():
		return lookup(c, s.key)
	case s.when != always:
		o, found = c.Tx.LookupWrite(s.key)
	}
	return o, found, nil
}

// propagate records the effect: a SET with an absolute time and without GET. A command line
// that already has this form is used unchanged.
func (s *setArgs) propagate(c *command.Ctx, at clock.UnixMilli) {
	switch {
	case !c.Propagating():
	case s.when.compares() && (s.when != ifEqual || c.Replicated()): // Valkey 9.1 can load IFEQ from an AOF
		logPlainSet(c, s.key.B, s.value, at)
	case s.expiry.Millis():
	case s.expiry.Timed():
		name := wordSet
		if len(c.Argv) == 5 {
			name = c.Arg(0)
		}
		var buf [num.MaxIntLen]byte
		c.Effect(name, s.key.B, s.value, wordPXAt, num.AppendInt(buf[:0], int64(at)))
	case s.get && len(c.Argv) > 3:
		c.Effect(withoutGet(c.Argv)...)
	}
}

// logPlainSet adds the effect of store as a SET without conditions.
func logPlainSet(c *command.Ctx, key, value []byte, at clock.UnixMilli) {
	switch at {
	case keyspace.NoExpiry:
		c.Effect(wordSet, key, value)
	case keyspace.KeepTTL:
		c.Effect(wordSet, key, value, wordKeepTTL)
	default:
		var buf [num.MaxIntLen]byte
		c.Effect(wordSet, key, value, wordPXAt, num.AppendInt(buf[:0], int64(at)))
	}
}

// withoutGet is a SET command line without the option GET.
func withoutGet(argv [][]byte) [][]byte {
	out := append([][]byte(nil), argv[:3]...)
	for i := 3; i < len(argv); i++ {
		switch {
		case command.Is(argv[i], "get"):
		case command.Is(argv[i], "ifeq"):
			out = append(out, argv[i], argv[i+1])
			i++
		default:
			out = append(out, argv[i])
		}
	}
	return out
}

// runSetNX answers SETNX key value: 1 if it set the key, else 0.
func runSetNX(c *command.Ctx) error {
	k := c.Keys[0]
	if _, ok := c.Tx.LookupWrite(k); ok {
		c.W.Int(0)
		return nil
	}
	store(c, k, c.Arg(2), keyspace.NoExpiry)
	c.W.Int(1)
	return nil
}

// runSetEx answers SETEX key seconds value: OK.
func runSetEx(c *command.Ctx) error { return setFor(c, wordSet, c.Arg(3), c.Arg(2), true) }

// runPSetEx answers PSETEX key milliseconds value: OK.
func runPSetEx(c *command.Ctx) error { return setFor(c, wordSet, c.Arg(3), c.Arg(2), false) }

// setFor stores a value with a TTL in seconds or milliseconds, and answers OK. name is how the effect spells SET.
func setFor(c *command.Ctx, name, value, ttl []byte, seconds bool) error {
	n, ok := num.ParseInt(ttl)
	if !ok {
		return command.ErrNotInteger
	}
	if n <= 0 {
		return command.ErrBadExpire(c.Spec.Name)
	}
	at, err := command.ExpireAt(c, n, seconds, true)
	if err != nil {
		return err
	}
	k := c.Keys[0]
	store(c, k, value, at)
	if c.Propagating() {
		var buf [num.MaxIntLen]byte
		c.Effect(name, k.B, value, wordPXAt, num.AppendInt(buf[:0], int64(at)))
	}
	c.W.OK()
	return nil
}
