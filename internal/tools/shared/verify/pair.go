package verify

import (
	"context"
	"fmt"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
)

// Pair is the two servers to compare.
type Pair struct {
	// With a Selection, functions are not compared, and search definitions only with Indexes.
	dataset.Pair
	Indexes *definitions.Move
	// SourceSearch and TargetSearch read the same servers.
	SourceSearch, TargetSearch *definitions.Reader
	// Accepts reports whether the user has accepted a gap. Its subject then need not be compared.
	Accepts func(name string) bool
	// AwaitCopy, unless nil, waits until the target has the earlier writes to some keys. It is for a target that gets
	// them from a copier instead of by replication.
	AwaitCopy func(ctx context.Context, keys []string) error
}

// The sides, as indexes of arrays that hold something about each server.
const (
	source = iota
	target
)

// CatchUp waits until the server that follows the other has applied every write so far, or at least those to the keys.
// It fails if that server makes no progress for its Timeout. Unrelated servers need no wait.
func (p Pair) CatchUp(ctx context.Context, keys ...string) error {
	if p.AwaitCopy != nil {
		return p.AwaitCopy(ctx, keys)
	}
	src, dst, err := p.Info(ctx, "replication")
	switch {
	case err != nil:
		return err
	case dst.Follows(src) && dst.Offset() < src.Offset():
		return WaitForOffset(ctx, p.Target, src)
	case src.Follows(dst) && src.Offset() < dst.Offset():
		return WaitForOffset(ctx, p.Source, dst)
	}
	return nil
}

// WaitForOffset waits until replica has the history and offset that its primary reported. It fails if the replica
// makes no progress for its Timeout.
func WaitForOffset(ctx context.Context, replica *remote.Conn, primary client.Info) error {
	var offset int64
	lastProgress := clock.Real.Mono()
	return remote.Poll(ctx, func() (bool, error) {
		info, err := replica.Info(ctx, "replication")
		if err != nil {
			return false, err
		}

		following := info.Follows(primary)
		now := clock.Real.Mono()
		switch {
		case following && info.Offset() >= primary.Offset():
			return true, nil
		case following && info.Offset() > offset:
			offset = info.Offset()
			lastProgress = now
		case now.Sub(lastProgress) > replica.Timeout:
			return false, fmt.Errorf("%s has stopped following its primary", replica.Addr)
		}
		return false, nil
	})
}

// Read reads keys of the selected database once, and returns those that are not equal. Some may
// differ only because a client changed them in between.
func (p Pair) Read(ctx context.Context, keys []string) (Mismatches, error) {
	if len(keys) == 0 {
		return nil, nil
	}

	// The values come in a second round, because each side needs to know the other's types.
	states := make([]Mismatch, len(keys))
	err := p.OnBoth(func(side int, c *remote.Conn) error { return readMetadata(ctx, c, side, keys, states) })
	if err != nil {
		return nil, err
	}
	err = p.OnBoth(func(side int, c *remote.Conn) error { return readValues(ctx, c, side, keys, states) })
	if err != nil {
		return nil, err
	}

	found := Mismatches{}
	for i, s := range states {
		justExpired := expired(s[source], s[target], p.Source, p.Target) ||
			expired(s[target], s[source], p.Target, p.Source)
		if s.unequal() && !justExpired {
			found[keys[i]] = s
		}
	}
	return found, nil
}

// readMetadata fills in one side's types and expiry times.
func readMetadata(ctx context.Context, c *remote.Conn, side int, keys []string, states []Mismatch) error {
	kinds, err := c.DoAll(ctx, remote.ForKeys("TYPE", keys)...)
	if err != nil {
		return err
	}
	times, exact, err := c.Expiries(ctx, keys)
	for i, at := range times {
		states[i][side] = state{kind: kinds[i].Text, expiry: at, exact: exact}
	}
	return err
}

// maxSkew is how many milliseconds earlier a key may expire on one server than on the other.
const maxSkew = 10_000

// expired reports whether the server other lacks a key because its time has come by that server's clock. If that clock
// is far ahead of the holder's, the key is lost rather than expired.
func expired(present, absent state, holder, other *remote.Conn) bool {
	if absent.kind != "none" || present.expiry < 0 {
		return false
	}
	return present.expiry <= min(other.Now()+1, holder.Now()+maxSkew)
}

// readValues fills in one side's digests, for keys that have the same type on both sides.
func readValues(ctx context.Context, c *remote.Conn, side int, keys []string, states []Mismatch) error {
	q := &queue{conn: c}
	defer q.close()
	readers := make([]reader, len(keys))
	for i, key := range keys {
		kind := states[i][source].kind
		if kind == states[i][target].kind && dataset.IsKnownType(kind) {
			readers[i] = reader{key: key, queue: q}
			readersByType[kind](&readers[i])
		}
	}

	err := q.run(ctx)
	for i, r := range readers {
		s := &states[i][side]
		s.value = r.sum
		s.details = r.details
		s.opaque = r.opaque
	}
	return err
}
