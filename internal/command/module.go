package command

import "sigrun/internal/net/resp"

// ModuleInfo names a set of built-in commands that other servers get from a module.
// Clients look for the name and the version before they use the commands.
type ModuleInfo struct {
	Name    string
	Version int // major*10000 + minor*100 + patch
}

// Modules are those of which t has a command. The slice belongs to the table.
func (t *Table) Modules() []*ModuleInfo { return t.modules }

// WriteModules writes the reply of MODULE LIST, which is also a part of HELLO's.
func (t *Table) WriteModules(w *resp.Writer) {
	w.Array(len(t.modules))
	for _, m := range t.modules {
		w.Map(4)
		w.BulkString("name")
		w.BulkString(m.Name)
		w.BulkString("ver")
		w.Int(int64(m.Version))
		w.BulkString("path")
		w.BulkString("")
		w.BulkString("args")
		w.Array(0)
	}
}
