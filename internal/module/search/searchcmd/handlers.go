// Package searchcmd has the FT commands that define, inspect and search indexes.
package searchcmd

import (
	"maps"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
)

// family is the receiver of the handlers.
type family struct {
	svc     *search.Service
	queries map[string]command.Handler // those that FT.PROFILE can run
}

// Handlers are the commands of this package, together with others of the search module. Among
// those, FT.AGGREGATE and FT.HYBRID become available to FT.PROFILE and wait for scans.
func Handlers(s *search.Service, others map[string]command.Handler) map[string]command.Handler {
	f := &family{svc: s}
	f.queries = map[string]command.Handler{"search": f.search, "aggregate": others["ft.aggregate"], "hybrid": others["ft.hybrid"]}
	all := map[string]command.Handler{
		"ft.create": f.create, "ft._createifnx": unless(errExists, f.create),
		"ft.alter": f.alter, "ft._alterifnx": f.alter,
		"ft.dropindex": f.drop, "ft._dropindexifx": unless(errUnknownIndex, f.drop), "ft._dropifx": unless(errUnknownIndex, f.drop),
		"ft.aliasadd": f.aliasAdd, "ft._aliasaddifnx": unless(errAliasExists, f.aliasAdd), "ft.aliasupdate": f.aliasAdd,
		"ft.aliasdel": f.aliasDel, "ft._aliasdelifx": unless(errNoAlias, f.aliasDel), "ft.aliaslist": f.aliasList,
		"ft._list": f.list, "ft.info": f.info, "ft.config": f.config,
		"ft._definitions": f.definitions, "ft._idle": f.idle, "ft.dropmarked": f.dropMarked,
		"ft.explain": f.explain, "ft.explaincli": f.explain, "ft.profile": s.AwaitBackfill(f.profile),
		"ft.synupdate": f.synUpdate, "ft.syndump": f.synDump,
		"ft.dictadd": f.dictAdd, "ft.dictdel": f.dictDel, "ft.dictdump": f.dictDump,
		"ft.tagvals": s.AwaitBackfill(f.tagVals), "ft.spellcheck": s.AwaitBackfill(f.spellCheck),
	}
	for _, name := range definers {
		all[name] = f.dispensable(all[name])
	}
	maps.Copy(all, others)
	for name, run := range f.queries {
		if run != nil {
			all["ft."+name] = s.AwaitBackfill(run)
		}
	}
	return all
}

// definers are the commands that change the definition of an index.
var definers = []string{
	"ft.create", "ft._createifnx", "ft.alter", "ft._alterifnx", "ft.dropindex", "ft.synupdate",
	"ft.aliasadd", "ft._aliasaddifnx", "ft.aliasupdate", "ft.aliasdel",
}

// unless makes the form of a command for replicas, to which one error is a success.
func unless(harmless error, run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if err := run(c); err != harmless {
			return err
		}
		c.W.OK()
		return nil
	}
}
