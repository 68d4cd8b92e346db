package search

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/keyspace"
	"sigrun/internal/resp"
	"sigrun/internal/search/query"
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
	if slices.ContainsFunc(ix.Schema().Filter.Inputs, func(f *schema.Field) bool { return f != nil && f.Number >= known }) {
		known = 0 // the filter reads a new field, so it may admit other documents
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

// errScanning says that a query needs what a scan has yet to deliver. Patient waits instead.
const errScanning = command.ReplyError("The index is still scanning existing keys. Try again later")

// pending returns the fields that a running scan has not completed.
func (ix *Index) pending() []*schema.Field {
	if sc := ix.scan.Load(); sc != nil {
		return ix.Schema().Fields[sc.known:]
	}
	return nil
}

// Ready returns an error for Patient if the query depends on a running scan.
func (v *View) Ready(root *query.Node) error {
	for _, f := range v.index.pending() {
		if root.Reads(f) {
			return errScanning
		}
	}
	return nil
}

// mentions reports whether the arguments name one of the fields, as SORTBY or GROUPBY would.
func mentions(argv [][]byte, fields []*schema.Field) bool {
	return slices.ContainsFunc(fields, func(f *schema.Field) bool {
		return slices.ContainsFunc(argv, func(arg []byte) bool { return string(arg) == f.Name || bytes.Contains(arg, []byte("@"+f.Name)) })
	})
}

// Patient makes a query, whose first argument is an index, wait for a scan that it depends on. In a
// transaction or a script it does the rest of the scan itself.
func (s *Service) Patient(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if s.suspended { // a load began while the query waited
			return command.ErrLoading
		}
		ix := s.Find(c.Tx.DB(), c.Arg(1))
		if ix == nil || ix.scan.Load() == nil {
			return run(c)
		}
		if !c.MayUsePrefixes(ix.Schema().Prefixes, false) {
			return ErrNoPermission
		}
		if pending := ix.pending(); len(pending) < len(ix.Schema().Fields) && !mentions(c.Argv[2:], pending) {
			mark := c.W.Mark()
			if err := run(c); err != errScanning {
				return err
			}
			c.W.Buf = c.W.Buf[:mark]
		}
		switch {
		case c.Tx.All():
			s.FinishScan(c.Tx, ix)
			return run(c)
		case c.MayBlock():
			return c.Block(command.Block{
				Ready:   func() bool { return ix.scan.Load() == nil },
				Timeout: func(w *resp.Writer) { w.Error(timedOut) },
			})
		}
		return errScanning
	}
}
