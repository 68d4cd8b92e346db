package searchcmd

import (
	"cmp"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/module"
	"sigrun/internal/module/search/valkeyschema"
	"sigrun/internal/net/client"
)

// resp2Commands reply to Valkey's clients with the shapes of RESP2, as valkey-search does. FT.INFO has a shape of its
// own (info_valkey.go). valkey-search lacks the other commands, so those reply alike to all clients.
var resp2Commands = []string{"ft.search", "ft.aggregate", "ft.hybrid", "ft.cursor", "ft.profile", "ft._list"}

// addValkeyReplies wraps the handlers of resp2Commands, also those for a cluster.
func addValkeyReplies(in *module.Instance) *module.Instance {
	for _, name := range resp2Commands {
		in.Handlers[name] = module.InRESP2ForValkey(in.Handlers[name])
		if rule, ok := in.Gather[name]; ok {
			rule.Part = module.InRESP2ForValkey(rule.Part)
			rule.Merge = mergeInRESP2ForValkey(rule.Merge)
			in.Gather[name] = rule
		}
	}
	return in
}

func mergeInRESP2ForValkey(merge gather.MergeFunc) gather.MergeFunc {
	return func(c *command.Ctx, parts []client.Reply) error {
		return module.InRESP2ForValkey(func(c *command.Ctx) error { return merge(c, parts) })(c)
	}
}

// isLocalSearch reports whether FT.SEARCH has the option LOCALONLY.
func (f queryCommands) isLocalSearch(c *command.Ctx) bool {
	if !slices.ContainsFunc(c.Argv, func(arg []byte) bool { return command.Is(arg, "localonly") }) {
		return false
	}
	_, s, err := f.parseSearch(c, nil) // the word may also be a value
	return err == nil && s.localOnly
}

// internalUpdate is FT.INTERNAL_UPDATE id entry header. It gives an index of any database the definition in entry, or
// drops it. The same update may come more than once.
func (f indexCommands) internalUpdate(c *command.Ctx) error {
	if err := chargeParsing(c); err != nil {
		return err
	}
	update := valkeyschema.ReadUpdate(c.Arg(1), c.Arg(2))
	if err := cmp.Or(update.Err, f.svc.CheckDatabase(update.DB)); err != nil {
		return err
	}
	defer c.Tx.Select(c.Tx.DB())
	c.Tx.Select(update.DB)

	old, def := f.svc.Catalog.Named(update.DB, []byte(update.Name)), update.Schema
	isRepeated := old != nil && def != nil && slices.Equal(old.Schema().Words(), def.Words())
	if old != nil && !isRepeated {
		f.svc.Catalog.Drop(c.Tx, old)
	}
	if def != nil && !isRepeated {
		f.svc.Catalog.Create(c.Tx, def)
	}
	c.Tx.AddChanges(1)
	c.W.OK()
	return nil
}
