package search

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/keyspace"
	"sigrun/internal/resp"
	"sigrun/internal/search/schema"
	"sigrun/internal/value"
)

// scan indexes the keys that are older than an index or than some of its fields. The janitor
// advances it, and so may whoever has entered all shards.
type scan struct {
	pass  keyspace.Pass
	known int           // the fields before this one are complete
	done  atomic.Uint64 // the bits of a share
}

// inlineKeys is the size of a database that is scanned at once.
const inlineKeys = 256

func (s *Service) startScan(t *keyspace.Txn, ix *Index, known int) {
	if s.suspended {
		return
	}
	if running := ix.scan.Load(); running != nil {
		known = min(known, running.known)
	}
	if ix.scan.Store(&scan{known: known}); t.Database().Len() <= inlineKeys {
		s.FinishScan(t, ix)
	}
}

// FinishScan completes the index. t has entered all shards and selected its database.
func (s *Service) FinishScan(t *keyspace.Txn, ix *Index) {
	for s.advance(t, ix) {
	}
}

// advance scans a few keys and reports whether more are left.
func (s *Service) advance(t *keyspace.Txn, ix *Index) bool {
	sc := ix.scan.Load()
	if sc == nil {
		return false
	}
	done := sc.pass.Next(t, func(o value.Object) { offer(ix, o, t.Now()) })
	if sc.done.Store(math.Float64bits(done)); done == 1 {
		ix.scan.Store(nil)
		s.Scanned()
	}
	return done < 1
}

func offer(ix *Index, o value.Object, now int64) {
	if ix.Schema().Covers(o.Rec.Key()) {
		ix.Lock()
		ix.Put(o, now)
		ix.Unlock()
	}
}

// Progress is the share of the keys that a running scan has seen, or 1.
func (ix *Index) Progress() float64 {
	if sc := ix.scan.Load(); sc != nil {
		return math.Float64frombits(sc.done.Load())
	}
	return 1
}

// lacks reports whether a running scan has yet to deliver something that the arguments ask for.
func lacks(ix *Index, argv [][]byte) bool {
	sc := ix.scan.Load()
	return sc != nil && (sc.known == 0 || slices.ContainsFunc(ix.Schema().Fields[sc.known:], func(f *schema.Field) bool {
		return slices.ContainsFunc(argv, func(arg []byte) bool { return string(arg) == f.Name || bytes.Contains(arg, []byte("@"+f.Name)) })
	}))
}

// Patient makes a query, whose first argument is an index, wait for a scan that it depends on. In a
// transaction or a script it does the rest of the scan itself.
func (s *Service) Patient(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		switch ix := s.Find(c.Tx.DB(), c.Arg(1)); {
		case ix == nil || !lacks(ix, c.Argv[2:]):
		case c.Tx.All():
			s.FinishScan(c.Tx, ix)
		case c.MayBlock():
			return c.Block(command.Block{
				Ready:   func() bool { return ix.scan.Load() == nil },
				Timeout: func(w *resp.Writer) { w.Error(timedOut) },
			})
		}
		return run(c)
	}
}
