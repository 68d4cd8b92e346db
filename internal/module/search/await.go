package search

import (
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
)

// AwaitBackfill makes a query, whose first argument is an index, wait for a scan that it depends on. In a
// transaction or a script it does the rest of the scan itself. It does not wait for memory.
func (s *Service) AwaitBackfill(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if s.suspended { // a load began while the query waited
			return command.ErrLoading
		}
		mark := c.W.Mark()
		if err := run(c); err != errScanning {
			return err
		}
		c.W.Buf = c.W.Buf[:mark]
		ix := s.Find(c.Tx.DB(), c.Arg(1))
		switch {
		case c.Tx.Locks.All():
			s.finishScan(c.Tx, ix)
			return run(c)
		case c.MayBlock():
			s.janitor.wake()
			return c.Block(command.Block{
				Ready: func() bool {
					sc := ix.scan.Load()
					return sc == nil || sc.halted(s.Memory) != nil
				},
				Timeout: func(w *resp.Writer) { w.Error(timedOut) },
			})
		}
		return errScanning
	}
}
