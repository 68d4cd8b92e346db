package servercmd

import (
	"math/bits"

	"sigrun/internal/command"
	"sigrun/internal/net/resp"
)

// writeDocs writes the COMMAND DOCS map entry for s: its name and its documentation. Empty fields are omitted.
func writeDocs(w *resp.Writer, s *command.Spec) {
	w.BulkString(s.Name)
	m := fields{w: w, mark: w.Mark()}
	m.text("summary", s.Summary)
	m.text("since", s.Since)
	m.text("group", string(s.Group))
	m.text("complexity", s.Complexity)
	if s.Module != nil {
		m.text("module", s.Module.Name)
	}
	if len(s.DocFlags) > 0 {
		m.key("doc_flags")
		w.Set(len(s.DocFlags))
		for _, f := range s.DocFlags {
			w.SimpleString(f)
		}
	}
	m.text("deprecated_since", s.Deprecated)
	m.text("replaced_by", s.ReplacedBy)
	if len(s.History) > 0 {
		m.key("history")
		w.Set(len(s.History))
		for _, h := range s.History {
			w.Array(2)
			w.BulkString(h[0])
			w.BulkString(h[1])
		}
	}
	if args := s.Arguments(); len(args) > 0 {
		m.key("arguments")
		writeArgs(w, args)
	}
	if len(s.Sub) > 0 {
		m.key("subcommands")
		w.Map(len(s.Sub))
		for _, sub := range s.Sub {
			writeDocs(w, sub)
		}
	}
	m.end()
}

func writeArgs(w *resp.Writer, args []command.Arg) {
	w.Array(len(args))
	for i := range args {
		writeArg(w, &args[i])
	}
}

func writeArg(w *resp.Writer, a *command.Arg) {
	m := fields{w: w, mark: w.Mark()}
	m.text("name", a.Name)
	m.text("type", a.Type.String())
	m.text("display_text", displayText(a))
	if a.KeySpec > 0 {
		m.key("key_spec_index")
		w.Int(int64(a.KeySpec - 1))
	}
	if a.Token == command.EmptyToken {
		m.key("token")
		w.BulkString("")
	} else {
		m.text("token", a.Token)
	}
	m.text("summary", a.Summary)
	m.text("since", a.Since)
	m.text("deprecated_since", a.Deprecated)
	if a.Flags != 0 {
		m.key("flags")
		writeArgFlags(w, a.Flags)
	}
	if len(a.Sub) > 0 {
		m.key("arguments")
		writeArgs(w, a.Sub)
	}
	m.end()
}

// displayText returns the text that represents the argument in a synopsis. It defaults to the name, except for a block
// or a choice.
func displayText(a *command.Arg) string {
	if a.Display == "" && len(a.Sub) == 0 {
		return a.Name
	}
	return a.Display
}

func writeArgFlags(w *resp.Writer, flags command.ArgFlag) {
	w.Set(bits.OnesCount8(uint8(flags)))
	for _, f := range command.ArgFlagNames {
		if flags&f.Flag != 0 {
			w.SimpleString(f.Name)
		}
	}
}

// fields writes a RESP map whose length is not known in advance. Empty text fields are omitted.
type fields struct {
	w    *resp.Writer
	mark int
	n    int
}

// key begins a field. Its value must come next.
func (m *fields) key(name string) {
	m.w.BulkString(name)
	m.n++
}

func (m *fields) text(name, value string) {
	if value != "" {
		m.key(name)
		m.w.BulkString(value)
	}
}

func (m *fields) end() { m.w.PatchMap(m.mark, m.n) }
