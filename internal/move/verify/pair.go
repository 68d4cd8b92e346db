package verify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/clock"
	"sigrun/internal/move/remote"
)

// Pair is the two servers to compare.
type Pair struct{ Source, Target *remote.Conn }

// Indexes of what is known about each side.
const (
	source = iota
	target
)

// both runs f for the two servers at once.
func (p Pair) both(f func(side int, c *remote.Conn) error) error {
	done := make(chan error)
	go func() { done <- f(target, p.Target) }()
	err := f(source, p.Source)
	return cmp.Or(err, <-done)
}

// Select chooses a database on both servers.
func (p Pair) Select(ctx context.Context, db int) error {
	return p.both(func(_ int, c *remote.Conn) error { return c.Select(ctx, db) })
}

// Info returns a section of INFO from the source and from the target.
func (p Pair) Info(ctx context.Context, section string) (src, dst remote.Info, err error) {
	if src, err = p.Source.Info(ctx, section); err == nil {
		dst, err = p.Target.Info(ctx, section)
	}
	return src, dst, err
}

// CatchUp waits until the server that follows the other has applied every write so far. It
// fails if that server makes no progress for its Timeout. Unrelated servers need no wait.
func (p Pair) CatchUp(ctx context.Context) error {
	src, dst, err := p.Info(ctx, "replication")
	switch {
	case err != nil:
		return err
	case dst.Follows(src) && dst.Offset() < src.Offset():
		return Reach(ctx, p.Target, src)
	case src.Follows(dst) && src.Offset() < dst.Offset():
		return Reach(ctx, p.Source, dst)
	}
	return nil
}

// Reach waits until replica has the history and offset that its primary reported. It fails if
// the replica makes no progress for its Timeout.
func Reach(ctx context.Context, replica *remote.Conn, primary remote.Info) error {
	offset, moved := int64(0), clock.Real.Mono()
	return remote.Poll(ctx, func() (bool, error) {
		info, err := replica.Info(ctx, "replication")
		switch now := clock.Real.Mono(); {
		case err != nil || info.Follows(primary) && info.Offset() >= primary.Offset():
			return true, err
		case info.Follows(primary) && info.Offset() > offset:
			offset, moved = info.Offset(), now
		case now-moved > int64(replica.Timeout):
			return true, fmt.Errorf("%s has stopped following its primary", replica.Addr)
		}
		return false, nil
	})
}

// state is what one server holds under a key.
type state struct {
	kind   string
	expiry int64 // milliseconds since the epoch; negative for none
	exact  bool  // whether expiry is more than an estimate
	value  digest
}

// expirySlack is how far estimated expiry times may be apart, in milliseconds.
const expirySlack = 2000

// differs says how s, of the source, differs from t, of the target; "" if it does not.
func (s state) differs(t state) string {
	slack := int64(0)
	if s.expiry >= 0 && t.expiry >= 0 && !(s.exact && t.exact) {
		slack = expirySlack
	}
	switch {
	case s.kind == "none" && t.kind == "none":
		return ""
	case t.kind == "none":
		return "missing on the target"
	case s.kind == "none":
		return "only on the target"
	case s.kind != t.kind:
		return "the type differs"
	case max(s.expiry-t.expiry, t.expiry-s.expiry) > slack:
		return "the expiry differs"
	case s.value != t.value:
		return "the value differs"
	}
	return ""
}

// mismatches holds the states of keys that differ, by side.
type mismatches map[string][2]state

func (m mismatches) keys() []string { return slices.Sorted(maps.Keys(m)) }

// Differing reads keys of the selected database once, and returns those that differ. Some may
// differ only because a client changed them in between.
func (p Pair) Differing(ctx context.Context, keys []string) ([]string, error) {
	found, err := p.read(ctx, keys)
	return found.keys(), err
}

func (p Pair) read(ctx context.Context, keys []string) (mismatches, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	states := make([][2]state, len(keys))
	err := p.both(func(side int, c *remote.Conn) error {
		kinds, err := c.All(ctx, remote.ForKeys("TYPE", keys)...)
		if err != nil {
			return err
		}
		times, exact, err := c.Expiries(ctx, keys)
		for i, at := range times {
			states[i][side] = state{kind: kinds[i].Text, expiry: at, exact: exact}
		}
		return err
	})
	if err == nil {
		err = p.both(func(side int, c *remote.Conn) error { return readValues(ctx, c, side, keys, states) })
	}
	if err != nil {
		return nil, err
	}
	found := mismatches{}
	for i, s := range states {
		if s[source].differs(s[target]) != "" && !expired(s[source], s[target], p.Source, p.Target) && !expired(s[target], s[source], p.Target, p.Source) {
			found[keys[i]] = s
		}
	}
	return found, nil
}

// maxSkew is how many milliseconds earlier a key may expire on one server than on the other.
const maxSkew = 10_000

// expired reports whether c lacks a key because its time has come by the clock of c. If that
// clock is far ahead of the holder's, the key is lost rather than expired.
func expired(present, absent state, holder, c *remote.Conn) bool {
	return absent.kind == "none" && present.expiry >= 0 && present.expiry <= min(c.Now()+1, holder.Now()+maxSkew)
}

// readValues fills in one side's digests, for keys that have the same type on both sides.
func readValues(ctx context.Context, c *remote.Conn, side int, keys []string, states [][2]state) error {
	q := &queue{conn: c}
	readers := make([]reader, len(keys))
	for i, key := range keys {
		kind := states[i][source].kind
		if kind != states[i][target].kind {
			continue
		}
		start := starts[kind]
		if start == nil {
			return fmt.Errorf("cannot compare key %q of type %s", key, kind)
		}
		readers[i] = reader{key: key, queue: q}
		start(&readers[i])
	}
	err := q.run(ctx)
	for i := range readers {
		states[i][side].value = readers[i].sum
	}
	return err
}
