package searchcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/logs"
)

// With these commands, the nodes of a cluster agree on the end of a temporary index. The expirer
// sends them, and expiry_cluster.go explains their order.

// idle is FT._IDLE index [MARK | RESET]. It replies with the milliseconds since this node has used a
// temporary index, or with nil if there is none of that name. MARK begins the expiry of the index.
// Only RESET counts as a use.
func (f indexCommands) idle(c *command.Ctx) error {
	a := command.NewArgs(c.Argv[2:])
	mark := a.Flag("MARK")
	reset := !mark && a.Flag("RESET")
	if a.More() {
		return command.ErrSyntax
	}
	ix := f.svc.Catalog.Named(c.Tx.DB(), c.Arg(1))
	if ix != nil && !c.MayUsePrefixes(ix.Schema().Prefixes, false) {
		return search.ErrNoPermission
	}
	if ix == nil || !ix.Schema().Has(schema.Temporary) {
		c.W.Null()
		return nil
	}
	if reset {
		if _, err := f.svc.Catalog.Open(c, c.Arg(1)); err != nil {
			return err
		}
	}
	if mark && f.svc.Config.Bool(config.ClusterEnabled) { // a lone server would never get rid of the mark
		ix.Usage.Mark()
	}
	idle := max(c.Now().MillisSince(ix.Usage.Last()), 0)
	if ix.Usage.Expiry() == search.Disputed {
		idle = 0 // the last expiry has to be settled before the next begins
	}
	c.W.Int(idle)
	return nil
}

// dropMarked is FT.DROPMARKED index. It drops an index marked by FT._IDLE MARK, with its documents, unless the index
// has been used since. It replies OK if it dropped the index, and nil otherwise.
func (f indexCommands) dropMarked(c *command.Ctx) error {
	ix := f.svc.Catalog.Named(c.Tx.DB(), c.Arg(1))
	if ix == nil {
		c.W.Null()
		return nil
	}
	if err := mayChange(c, ix); err != nil {
		return err
	}
	c.Tx.FlushJournal() // earlier writes of a transaction are uses too
	if ix.Usage.Expiry() != search.Marked {
		c.W.Null()
		return nil
	}
	f.svc.Logf(logs.Notice, "Dropping the temporary search index %q and its documents", c.Arg(1))
	return f.drop(c)
}
