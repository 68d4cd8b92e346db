package script

import (
	"bytes"
	"maps"
	"slices"

	"sigrun/internal/base/glob"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

// inSync reports whether the registry matches the stored library sources. Loading a data file changes the sources
// without notifying the Engine.
func (e *Engine) inSync() bool { return e.libraries().Version() == e.registry.version }

// sync compiles the libraries anew unless the registry is inSync. The command has locked all partitions.
func (e *Engine) sync(c *command.Ctx) {
	if e.inSync() {
		return
	}
	e.closeFunctions()
	e.registry = newRegistry(e.libraries().Version())
	for _, code := range e.libraries().Sources() {
		l, err := e.load(c, code, nil, noTimeout)
		if err == nil {
			err = e.registry.checkConflicts(l)
		}
		if err != nil {
			c.Logf(logs.Warning, "A function library in the loaded data cannot be used: %v", err)
			continue
		}
		e.registry.add(l)
	}
	e.settle(c, e.common, &e.common.functions)
	e.count(c)
}

// FCALL function numkeys [key ...] [arg ...]

func (e *Engine) runFcall(c *command.Ctx) error {
	in := e.interpreterFor(c)
	if in == e.common {
		e.sync(c)
	}
	f := e.registry.find(c.Arg(1))
	if f == nil {
		return command.ReplyError("ERR Function not found")
	}
	n, err := parseKeys(c, command.ReplyError("ERR Bad number of keys provided"))
	if err != nil {
		return err
	}
	defer e.settle(c, in, &in.functions)
	st := e.state(c, in, &in.functions)
	if f.fns[in.index].IsNil() {
		if err := in.instantiate(c, st, f.library); err != nil {
			return err
		}
	}
	keepsValues := !in.functions.immutable || !f.library.immutable
	if !keepsValues {
		st.BeginRecycling()
		defer st.Recycle()
	}
	entry := entryPoint{name: f.name, flags: f.flags, fn: f.fns[in.index], lasting: keepsValues && f.library.coroutines}
	return in.execute(c, st, entry, st.NewList(c.Argv[3:3+n]), st.NewList(c.Argv[3+n:]))
}

// FUNCTION LOAD [REPLACE] code

func (e *Engine) functionLoad(c *command.Ctx) error {
	replace := false
	for _, a := range c.Argv[2 : len(c.Argv)-1] {
		if !command.Is(a, "replace") {
			return command.ReplyError("ERR Unknown option given: " + string(a))
		}
		replace = true
	}
	e.sync(c)
	taken := e.registry.libraries
	if replace {
		taken = nil
	}
	code := c.Argv[len(c.Argv)-1]
	l, err := e.load(c, code, taken, loadTimeout)
	if err != nil {
		return err
	}
	if err := e.registry.checkConflicts(l); err != nil {
		return err
	}
	e.registry.add(l)
	l.code = e.libraries().KeepLibrary(code)
	e.changed(c)
	c.W.BulkString(l.name)
	return nil
}

// changed is called after a command has changed both the registry and the stored libraries. It marks the two as in
// sync, counts the write, and updates the memory statistics.
func (e *Engine) changed(c *command.Ctx) {
	e.registry.version = e.libraries().Version()
	c.Tx.AddChanges(1)
	e.settle(c, e.common, &e.common.functions)
	e.count(c)
}

// FUNCTION DELETE library-name

func (e *Engine) functionDelete(c *command.Ctx) error {
	e.sync(c)
	name := string(c.Arg(2))
	l := e.registry.libraries[name]
	if l == nil {
		return command.ReplyError("ERR Library not found")
	}
	e.registry.remove(name)
	e.libraries().DropLibrary(name)
	e.measureWithout(c, l)
	e.changed(c)
	c.W.OK()
	return nil
}

// FUNCTION FLUSH [ASYNC|SYNC]

func (e *Engine) functionFlush(c *command.Ctx) error {
	a := c.Args(2)
	if len(c.Argv) > 3 {
		return c.ErrUsage()
	}
	if a.Left() == 1 && !a.Flag("async") && !a.Flag("sync") {
		return command.ReplyError("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	e.clear()
	e.changed(c)
	c.W.OK()
	return nil
}

func (e *Engine) clear() {
	e.closeFunctions()
	e.registry = newRegistry(e.registry.version)
	e.libraries().FlushLibraries()
}

// FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]

func (e *Engine) functionList(c *command.Ctx) error {
	var pattern []byte
	withCode := false
	for i := 2; i < len(c.Argv); i++ {
		switch a := c.Argv[i]; {
		case command.Is(a, "withcode") && !withCode:
			withCode = true
		case command.Is(a, "libraryname") && pattern == nil:
			i++
			if i >= len(c.Argv) {
				return command.ReplyError("ERR library name argument was not given")
			}
			pattern = c.Argv[i]
		default:
			return command.ReplyError("ERR Unknown argument " + string(a))
		}
	}
	e.sync(c)
	mark, n := c.W.Mark(), 0
	for _, name := range slices.Sorted(maps.Keys(e.registry.libraries)) {
		if pattern == nil || glob.MatchFold(pattern, []byte(name)) {
			writeLibrary(c, e.registry.libraries[name], withCode)
			n++
		}
	}
	c.W.PatchArray(mark, n)
	return nil
}

func writeLibrary(c *command.Ctx, l *library, withCode bool) {
	fields := 3
	if withCode {
		fields++
	}
	c.W.Map(fields)
	c.W.BulkString("library_name")
	c.W.BulkString(l.name)
	c.W.BulkString("engine")
	c.W.BulkString("LUA")
	c.W.BulkString("functions")
	c.W.Array(len(l.functions))
	for _, f := range l.functions {
		c.W.Map(3)
		c.W.BulkString("name")
		c.W.BulkString(f.name)
		c.W.BulkString("description")
		if f.described {
			c.W.BulkString(f.description)
		} else {
			c.W.Null()
		}
		c.W.BulkString("flags")
		c.W.Set(len(f.flagNames))
		for _, name := range f.flagNames {
			c.W.SimpleString(name)
		}
	}
	if withCode {
		c.W.BulkString("library_code")
		c.W.Bulk(l.code)
	}
}

// FUNCTION STATS

func (e *Engine) functionStats(c *command.Ctx) error {
	host := &exec.EngineOf(c).Host.Scripts
	r := e.busy.oldest()
	if r != nil && r.function == "" {
		return errBusyScript
	}
	c.W.Map(2)
	c.W.BulkString("running_script")
	if r == nil {
		c.W.Null()
	} else {
		c.W.Map(3)
		c.W.BulkString("name")
		c.W.BulkString(r.function)
		c.W.BulkString("command")
		c.W.Array(len(r.argv))
		for _, a := range r.argv {
			c.W.Bulk(a)
		}
		c.W.BulkString("duration_ms")
		c.W.Int(exec.EngineOf(c).Clock.Mono().Sub(r.began).Milliseconds())
	}
	c.W.BulkString("engines")
	c.W.Map(1)
	c.W.BulkString("LUA")
	c.W.Map(2)
	c.W.BulkString("libraries_count")
	c.W.Int(host.Libraries.Load())
	c.W.BulkString("functions_count")
	c.W.Int(host.Functions.Load())
	return nil
}

// FUNCTION DUMP

func (e *Engine) functionDump(c *command.Ctx) error {
	e.sync(c)
	return c.ReplyDump(func(dst []byte, p *rdb.Compressor) []byte {
		for _, code := range e.libraries().Sources() {
			dst = rdb.AppendFunction(dst, code, p)
		}
		return dst
	})
}

// FUNCTION RESTORE payload [FLUSH|APPEND|REPLACE]

func (e *Engine) functionRestore(c *command.Ctx) error {
	var flush, replace bool
	if len(c.Argv) > 4 {
		return c.ErrUsage()
	}
	if len(c.Argv) == 4 {
		switch p := c.Arg(3); {
		case command.Is(p, "append"):
		case command.Is(p, "replace"):
			replace = true
		case command.Is(p, "flush"):
			flush = true
		default:
			return command.ReplyError(
				"ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
		}
	}
	codes, err := parseDump(c, c.Arg(2))
	if err != nil {
		return err
	}
	e.sync(c)
	next := e.registry.clone()
	if flush {
		next = newRegistry(e.registry.version)
	}
	libraries, err := e.loadAll(c, codes)
	if err != nil {
		return err
	}
	if err := next.join(libraries, replace); err != nil {
		return err
	}
	if flush {
		e.libraries().FlushLibraries()
		c.Effect([]byte("FUNCTION"), []byte("FLUSH"))
	}
	e.registry = next
	for _, l := range libraries {
		l.code = e.libraries().KeepLibrary(l.code)
		c.Effect([]byte("FUNCTION"), []byte("LOAD"), []byte("REPLACE"), l.code)
	}
	e.changed(c)
	c.W.OK()
	return nil
}

// loadAll loads the libraries of a FUNCTION RESTORE payload. It fails if they repeat a library or function name.
func (e *Engine) loadAll(c *command.Ctx, codes [][]byte) (list []*library, err error) {
	among := newRegistry(0)
	for _, code := range codes {
		l, err := e.load(c, code, among.libraries, loadTimeout)
		if err != nil {
			return nil, err
		}
		if err := among.checkConflicts(l); err != nil {
			return nil, err
		}
		among.add(l)
		list = append(list, l)
	}
	return list, nil
}

// parseDump extracts the library sources from a FUNCTION DUMP payload.
func parseDump(c *command.Ctx, p []byte) (codes [][]byte, err error) {
	body, err := rdb.ParseDumpFooter(p, c.Settings.Dump.DumpOptions)
	if err != nil {
		return nil, command.ReplyError("ERR " + err.Error())
	}
	r := rdb.NewBytesReader(body)
	for r.Offset() < int64(len(body)) {
		op, err := r.Byte()
		if err != nil || op != rdb.OpFunction {
			return nil, command.ReplyError("ERR given type is not a function")
		}
		code, err := r.String()
		if err != nil {
			return nil, command.ReplyError("ERR Failed loading library data")
		}
		codes = append(codes, bytes.Clone(code)) // the next read may overwrite code
	}
	return codes, nil
}

func functionHelp(c *command.Ctx) error {
	c.Help(
		"DELETE <library-name>",
		"    Delete a library with its functions.",
		"DUMP",
		"    Return all libraries as one payload for RESTORE.",
		"FLUSH [ASYNC|SYNC]",
		"    Delete all libraries. SYNC finishes before replying.",
		"KILL",
		"    Stop the running function, unless it has already written data.",
		"LIST [LIBRARYNAME <pattern>] [WITHCODE]",
		"    List all or matching libraries with their engine, functions and, optionally, code.",
		"LOAD [REPLACE] <function-code>",
		"    Create a library. REPLACE overwrites an existing one with the same name.",
		"RESTORE <payload> [FLUSH|APPEND|REPLACE]",
		"    Load the libraries in a payload. FLUSH deletes all existing libraries first. On a name",
		"    conflict, REPLACE overwrites; APPEND (the default) fails and changes nothing.",
		"STATS",
		"    Show the running function, its run time, and each engine's library and function counts.",
	)
	return nil
}
