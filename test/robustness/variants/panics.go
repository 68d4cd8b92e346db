package variants

// Panics makes a server that panics on request:
//
//   - after each handler that has run for a client which is named "read" or "write" like its flag
//   - in the function panic() of expressions, and in the call 'panic' of a script
//   - when it indexes the word "poison", stores the document "fatal", or links the 40th vector
//   - in the middle of deleting the expired key "doomed"
var Panics = []Edit{
	{File: "internal/server/commands.go", Old: "	wrapFanout(s.core, all)\n", New: `
		wrapFanout(s.core, all)
		for name, run := range all {
			all[name] = func(c *command.Ctx) error {
				err := run(c)
				flag := map[string]command.Flag{"read": command.ReadOnly, "write": command.Write}[exec.SessionOf(c).Name]
				if c.Spec.Any(flag) && command.WaitOf(err) == nil && c.Spec.Group != "scripting" {
					panic("injected")
				}
				return err
			}
		}
	`},
	{File: "internal/module/search/expr/injected.go", New: `package expr
		func init() { functions["panic"] = function{body: func(*frame, []Value) Value { panic("injected") }} }
	`},
	{File: "internal/script/run.go", Old: "	rn.run.inServer = true\n", New: `
		if string(rn.args.argv[0]) == "panic" { panic("injected") }
		rn.run.inServer = true
	`},
	{File: "internal/module/search/index/analyzer.go", Old: "term := a.count(t.Word, f, weight)", New: `
		if string(t.Word) == "poison" { panic("injected") }
		term := a.count(t.Word, f, weight)`},
	{File: "internal/module/search/index/doctable.go", Old: "	t.mapID(ref)\n", New: `
		if string(key) == "fatal" { panic("injected") }
		t.mapID(ref)
	`},
	{File: "internal/module/search/knn/builder.go", Old: "x.graph.Link(", New: `
		if b.linking == 40 { panic("injected") }
		x.graph.Link(`},
	{File: "internal/exec/wiring.go", Old: "	w.effects.keyExpiredOrEvicted(", New: `
		if string(key) == "doomed" { panic("injected") }
		w.effects.keyExpiredOrEvicted(`},
}
