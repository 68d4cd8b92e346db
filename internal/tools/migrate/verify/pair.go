package verify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/migrate/definitions"
	"sigrun/internal/tools/migrate/remote"
)

// Pair is the two servers to compare.
type Pair struct {
	Source, Target *remote.Conn
	// SourceSearch and TargetSearch read the same servers.
	SourceSearch, TargetSearch *definitions.Reader
	// Accepts reports whether the user has accepted a gap. What that names need not be compared.
	Accepts func(name string) bool
}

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

	details digest // see reader
	opaque  bool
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
	case s.value != t.value, s.details != t.details && exactDetails[s.kind] && !s.opaque && !t.opaque:
		return "the value differs"
	}
	return ""
}

// changed reports whether later shows that somebody has written to the key.
func (s state) changed(later state) bool { return s.differs(later) != "" || s.details != later.details }

// Mismatch holds the states of a key that is not known to be equal, by side.
type Mismatch [2]state

// Kind is the key's type on the source.
func (m Mismatch) Kind() string { return m[source].kind }

// Reason says how the key differs. It is "" if the key is of an unknown type, or if only its
// details differ or cannot be read.
func (m Mismatch) Reason() string {
	if !Comparable(m.Kind()) {
		return ""
	}
	return m[source].differs(m[target])
}

// SameSource reports whether the source held the same in a later read.
func (m Mismatch) SameSource(later Mismatch) bool { return !m[source].changed(later[source]) }

func (m Mismatch) same(later Mismatch) bool {
	return m.SameSource(later) && !m[target].changed(later[target])
}

// AddTo notes the gap for a mismatch that has no Reason.
func (m Mismatch) AddTo(gaps Gaps) {
	if Comparable(m.Kind()) {
		gaps.AddDetails(m.Kind())
	} else {
		gaps.AddUnknownType(m.Kind())
	}
}

func (m Mismatch) exists() bool {
	s, t := m[source], m[target]
	return m.Reason() != "" || !Comparable(s.kind) || s.details != t.details || s.opaque || t.opaque
}

// Mismatches holds mismatches by key.
type Mismatches map[string]Mismatch

// Keys returns the keys in order.
func (m Mismatches) Keys() []string { return slices.Sorted(maps.Keys(m)) }

// Read reads keys of the selected database once, and returns those that are not equal. Some may
// differ only because a client changed them in between.
func (p Pair) Read(ctx context.Context, keys []string) (Mismatches, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	states := make([]Mismatch, len(keys))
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
	found := Mismatches{}
	for i, s := range states {
		justExpired := expired(s[source], s[target], p.Source, p.Target) ||
			expired(s[target], s[source], p.Target, p.Source)
		if s.exists() && !justExpired {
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
func readValues(ctx context.Context, c *remote.Conn, side int, keys []string, states []Mismatch) error {
	q := &queue{conn: c}
	defer q.close()
	readers := make([]reader, len(keys))
	for i, key := range keys {
		kind := states[i][source].kind
		if kind == states[i][target].kind && Comparable(kind) {
			readers[i] = reader{key: key, queue: q}
			starts[kind](&readers[i])
		}
	}
	err := q.run(ctx)
	for i, r := range readers {
		s := &states[i][side]
		s.value, s.details, s.opaque = r.sum, r.details, r.opaque
	}
	return err
}
