package searchcmd

import (
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregatecmd"
)

// indexCommands has the handlers that define and describe indexes, and those for dictionaries and settings.
type indexCommands struct{ svc *search.Service }

// queryCommands has the handlers that search.
type queryCommands struct{ svc *search.Service }

func handlers(svc *search.Service) map[string]command.Handler {
	x, q, p := indexCommands{svc}, queryCommands{svc}, aggregatecmd.New(svc)
	return map[string]command.Handler{
		"ft.create":       x.skipIfReplayed(x.create),
		"ft.alter":        x.skipIfReplayed(x.alter),
		"ft.dropindex":    x.skipIfReplayed(x.drop),
		"ft.info":         svc.Rerun(x.info),
		"ft._list":        x.list,
		"ft._definitions": x.definitions,
		"ft.config":       x.config,

		"ft.search":     svc.Rerun(unprofiled(q.search)),
		"ft.aggregate":  svc.Rerun(unprofiled(p.Aggregate)),
		"ft.hybrid":     svc.Rerun(unprofiled(p.Hybrid)),
		"ft.profile":    svc.Rerun(q.profile),
		"ft.tagvals":    svc.Rerun(q.tagVals),
		"ft.spellcheck": svc.Rerun(q.spellCheck),
		"ft.cursor":     p.Cursor,
		"ft.explain":    q.explain,
		"ft.explaincli": q.explain,

		"ft.aliasadd":    x.skipIfReplayed(x.aliasAdd),
		"ft.aliasupdate": x.skipIfReplayed(x.aliasAdd),
		"ft.aliasdel":    x.skipIfReplayed(x.aliasDel),
		"ft.aliaslist":   x.aliasList,

		"ft.synupdate": x.skipIfReplayed(x.synUpdate),
		"ft.syndump":   x.synDump,
		"ft.dictadd":   x.dictAdd,
		"ft.dictdel":   x.dictDel,
		"ft.dictdump":  x.dictDump,

		"ft._idle":      x.idle,
		"ft.dropmarked": x.dropMarked,

		"ft._createifnx":   x.skipIfReplayed(ignoring(errExists, x.create)),
		"ft._alterifnx":    x.skipIfReplayed(x.alter),
		"ft._dropindexifx": x.dropIfExists,
		"ft._dropifx":      x.dropIfExists,
		"ft._aliasaddifnx": x.skipIfReplayed(ignoring(errAliasExists, x.aliasAdd)),
		"ft._aliasdelifx":  ignoring(errNoAlias, x.aliasDel),

		"ft.internal_update": x.skipIfReplayed(x.internalUpdate),

		"ft.sugadd": sugAdd,
		"ft.sugdel": sugDel,
		"ft.sugget": sugGet,
		"ft.suglen": sugLen,

		"ft._fanout": fanout.ActFor,
	}
}

// gatherRules says how the commands work across the cluster shards.
func gatherRules(svc *search.Service) map[string]gather.Rule {
	q, p := queryCommands{svc}, aggregatecmd.New(svc)
	scored := func(part queryHandler, merge gather.MergeFunc, local func(*command.Ctx) bool) gather.Rule {
		return gather.Rule{
			Part: svc.Rerun(unprofiled(part)), Merge: merge, Local: local, Preliminary: search.HasOnlyCorpus,
		}
	}
	return map[string]gather.Rule{
		"ft.create":      {Already: errExists.Error()},
		"ft.alter":       {Already: "Duplicate field"},
		"ft.dropindex":   {Already: search.NoIndexCode},
		"ft.aliasadd":    {Already: errAliasExists.Error()},
		"ft.aliasdel":    {Already: errNoAlias.Error()},
		"ft.aliasupdate": {},
		"ft.synupdate":   {},
		"ft.dictadd":     {},
		"ft.dictdel":     {},

		"ft.search":     scored(q.searchPart, q.mergeSearch, q.isLocalSearch),
		"ft.aggregate":  scored(p.AggregatePart, p.MergeAggregate, nil),
		"ft.hybrid":     scored(p.HybridPart, p.MergeHybrid, nil),
		"ft.profile":    {Part: svc.Rerun(q.profilePart), Merge: q.mergeProfile, Preliminary: profilesOnlyCorpus},
		"ft.spellcheck": {Part: svc.Rerun(q.spellCheckPart), Merge: mergeSpellCheck},
		"ft.tagvals":    {Merge: gather.Union},
		"ft.info":       {Merge: mergeInfo, Local: isLocalInfo},
	}
}

// ignoring wraps run so that it replies OK instead of the error harmless. The IFX and IFNX commands for replicas use
// it.
func ignoring(harmless error, run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if err := run(c); err != harmless {
			return err
		}
		c.W.OK()
		return nil
	}
}
