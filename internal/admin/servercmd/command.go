package servercmd

import (
	"bytes"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/net/resp"
)

// This file implements COMMAND and its subcommands. Clients and proxies use them
// to learn which commands exist, how to call them, and where their keys are. All
// answers come from the command table.
//
// Commands are listed alphabetically, whereas Valkey lists them in hash table order.
// Summaries, complexities and histories are in Sigrun's own words.

// introspector implements the subcommands of COMMAND. It gets the command table from a function, because the table is
// built after the handlers.
type introspector struct {
	table            func() *command.Table
	allInfo, allDocs *tableReply
	docsOf           *sync.Map // a *tableReply for each *command.Spec that has been asked for
}

// tableReply is a reply that describes commands of the table. Many clients ask for one when they connect. The table
// never changes, so the reply is encoded only once for each version of RESP, when it is first needed.
type tableReply struct{ resp2, resp3 func() []byte }

func newTableReply(write func(*resp.Writer)) *tableReply {
	encodeOnce := func(proto3 bool) func() []byte {
		return sync.OnceValue(func() []byte {
			w := resp.Writer{Proto3: proto3}
			write(&w)
			return bytes.Clone(w.Buf) // without the spare capacity
		})
	}
	return &tableReply{resp2: encodeOnce(false), resp3: encodeOnce(true)}
}

func (r *tableReply) writeTo(w *resp.Writer) {
	encoded := r.resp2
	if w.Proto3 {
		encoded = r.resp3
	}
	if reply := encoded(); w.Grow(len(reply)) {
		w.RawBytes(reply)
	}
}

// CommandHandlers returns COMMAND and its subcommands by full name. Once a handler has been called, the given
// function must always return the same table.
func CommandHandlers(table func() *command.Table) map[string]command.Handler {
	a := introspector{
		table:   table,
		allInfo: newTableReply(func(w *resp.Writer) { writeInfos(w, table().Commands()) }),
		allDocs: newTableReply(func(w *resp.Writer) { writeDocsMap(w, table().Commands()) }),
		docsOf:  new(sync.Map),
	}
	return map[string]command.Handler{
		"command":                 a.all,
		"command|count":           a.count,
		"command|docs":            a.docs,
		"command|getkeys":         a.getKeys,
		"command|getkeysandflags": a.getKeysAndFlags,
		"command|help":            commandHelp,
		"command|info":            a.info,
		"command|list":            a.list,
	}
}

// all implements COMMAND without arguments, which describes every command.
func (a introspector) all(c *command.Ctx) error {
	a.allInfo.writeTo(c.W)
	return nil
}

// COMMAND COUNT

func (a introspector) count(c *command.Ctx) error {
	c.W.Int(int64(len(a.table().Commands())))
	return nil
}

// COMMAND INFO [name ...]

// info describes the named commands, or all if none is named. An unknown name gets a null.
func (a introspector) info(c *command.Ctx) error {
	if len(c.Argv) == 2 {
		return a.all(c)
	}
	table := a.table()
	c.W.Array(len(c.Argv) - 2)
	for _, name := range c.Argv[2:] {
		if s := table.Find(name); s != nil {
			writeInfo(c.W, s)
		} else {
			c.W.Null()
		}
	}
	return nil
}

// COMMAND DOCS [name ...]

// docs replies with the documentation of the named commands, or of all if none is named. It skips unknown names.
func (a introspector) docs(c *command.Ctx) error {
	table := a.table()
	if len(c.Argv) == 2 {
		a.allDocs.writeTo(c.W)
		return nil
	}
	found := make([]*command.Spec, 0, len(c.Argv)-2)
	for _, name := range c.Argv[2:] {
		if s := table.Find(name); s != nil {
			found = append(found, s)
		}
	}
	c.W.Map(len(found))
	for _, s := range found {
		reply, known := a.docsOf.Load(s)
		if !known {
			reply, _ = a.docsOf.LoadOrStore(s, newTableReply(func(w *resp.Writer) { writeDocs(w, s) }))
		}
		reply.(*tableReply).writeTo(c.W)
	}
	return nil
}

func writeDocsMap(w *resp.Writer, list []*command.Spec) {
	w.Map(len(list))
	for _, s := range list {
		writeDocs(w, s)
	}
}

// COMMAND HELP

func commandHelp(c *command.Ctx) error {
	c.Help(
		"(no subcommand)",
		"    Describe every command.",
		"COUNT",
		"    Count the commands.",
		"LIST [FILTERBY (MODULE <module>|ACLCAT <category>|PATTERN <pattern>)]",
		"    List the names of commands and subcommands, optionally filtered.",
		"INFO [<command-name> ...]",
		"    Show the arity, flags and key positions of these commands (default: all).",
		"DOCS [<command-name> ...]",
		"    Show the documentation of these commands (default: all).",
		"GETKEYS <full-command>",
		"    Show which arguments of a command are keys.",
		"GETKEYSANDFLAGS <full-command>",
		"    Show which arguments of a command are keys, and how it accesses them.",
	)
	return nil
}
