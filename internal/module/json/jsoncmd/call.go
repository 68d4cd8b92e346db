// Package jsoncmd has the commands of JSON documents. Replies and errors are those of RedisJSON
// 2.8; docs/json.md lists the differences.
//
// Each command takes a path. To a JSONPath it replies with an array that has an entry for
// each match, and null for a match of the wrong kind. To a legacy path it replies with one
// value or an error.
package jsoncmd

import (
	"errors"
	"math"
	"sync"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/budget"
)

var commands = map[string]func(*call) error{
	"json.arrappend": arrAppend, "json.arrindex": arrIndex, "json.arrinsert": arrInsert, "json.arrlen": arrLen,
	"json.arrpop": arrPop, "json.arrtrim": arrTrim, "json.clear": clearValues, "json.del": del, "json.forget": del,
	"json.debug|depth": debugDepth, "json.debug|fields": debugFields, "json.debug|help": debugHelp, "json.debug|memory": debugMemory,
	"json.get": get, "json.merge": merge, "json.mget": mget, "json.mset": mset,
	"json.numincrby": addition.run, "json.nummultby": multiplication.run, "json.numpowby": power.run,
	"json.objkeys": objKeys, "json.objlen": objLen, "json.resp": respForm, "json.set": set,
	"json.strappend": strAppend, "json.strlen": strLen, "json.toggle": toggle, "json.type": typeOf,
}

// Handlers are the commands of this package. maxSize returns json.max-document-size.
func Handlers(maxSize func() int64) map[string]command.Handler {
	calls := &sync.Pool{New: func() any { return &call{maxSize: maxSize, usedKeys: map[uint64]bool{}} }}
	handlers := map[string]command.Handler{}
	for name, run := range commands {
		handlers[name] = func(ctx *command.Ctx) error {
			c, mark := calls.Get().(*call), ctx.W.Mark()
			c.begin(ctx)
			err := run(c)
			if err != nil {
				ctx.W.Buf = ctx.W.Buf[:mark]
			}
			if c.end() {
				calls.Put(c)
			}
			return err
		}
	}
	return handlers
}

// A call whose buffers have grown beyond these is not used again.
const (
	maxKeptValues = 4 << 10
	maxKeptBytes  = 256 << 10
)

const (
	errWrongType  = command.ReplyError("Existing key has wrong Redis type")
	errNoKey      = command.ReplyError("ERR could not perform this operation on a key that doesn't exist")
	errNotInteger = command.ReplyError("Couldn't parse as integer")
	errNotUTF8    = command.ReplyError("Couldn't parse as UTF-8 string")
	errLongReply  = command.ReplyError("ERR reply exceeds maximum allowed size (proto-max-bulk-len)")
)

func errNoPath(path, or string) error {
	return command.ReplyError("ERR Path '" + path + "' does not exist" + or)
}

func errWrongKind(want jsondoc.Kind, found string) error {
	return command.ReplyError("WRONGTYPE wrong type of path value - expected " + want.String() + " but found " + found)
}

// call is a running command with the memory that it needs.
type call struct {
	ctx     *command.Ctx
	w       *resp.Writer
	maxSize func() int64

	budget   *budget.Budget  // nil while the command does what it has paid for
	printed  int             // how much of w.Buf has been charged as work
	longest  int64           // the length of w.Buf beyond which the reply is too long
	usedKeys map[uint64]bool // by hash, if there are several
	firstUse bool            // of doc in this command

	doc     jsondoc.Doc
	path    jsonpath.Path
	finder  jsonpath.Finder
	matches []match
	places  jsondoc.Place // of all matches
	printer jsondoc.Printer

	parser  jsondoc.Parser
	values  []jsondoc.Value
	record  keyspace.Mutable
	editor  jsondoc.Editor
	targets []*match    // the matches to change
	replies resp.Writer // of the targets
}

type match struct {
	value jsondoc.Value // valid until the first edit
	place jsondoc.Place
	reply []byte // of a writer; nil unless the match is a target
}

func (c *call) begin(ctx *command.Ctx) {
	c.ctx, c.w, c.printed = ctx, ctx.W, ctx.W.Mark()
	c.longest = int64(c.printed) + min(ctx.Settings.MaxBulk, math.MaxInt64/2)
	c.setBudget(ctx.Budget())
	c.parser.Lenient, c.finder.Unlimited = c.replayed(), c.replayed()
}

func (c *call) setBudget(b *budget.Budget) { c.budget, c.finder.Budget = b, b }

// end reports whether c is small enough to be used again.
func (c *call) end() (reusable bool) {
	c.parser.Reset()
	values := cap(c.matches) + cap(c.values) + len(c.usedKeys)
	clear(c.usedKeys)
	return values <= maxKeptValues && cap(c.replies.Buf) <= maxKeptBytes
}

// replayed reports whether another server, perhaps with fewer limits, has accepted the command.
func (c *call) replayed() bool { return c.ctx.Replayed() }

func (c *call) errArity() error {
	return command.ErrArity(c.ctx.Spec)
}

var legacyRoot = []byte(".")

// pathArg is argument i, or the default path if there is none.
func (c *call) pathArg(i int) []byte {
	if i < len(c.ctx.Argv) {
		return c.ctx.Arg(i)
	}
	return legacyRoot
}

// intArgs parses the arguments from number i on, as far as there are any.
func (c *call) intArgs(i int, into ...*int64) error {
	for j := 0; j < len(into) && i+j < len(c.ctx.Argv); j++ {
		n, ok := num.ParseInt(c.ctx.Arg(i + j))
		if !ok {
			return errNotInteger
		}
		*into[j] = n
	}
	return nil
}

// parse parses a value. Only some commands put a code before its syntax errors.
func (c *call) parse(text []byte, code string) (jsondoc.Value, error) {
	v, err := c.parser.Add(text)
	switch {
	case err == nil:
		return v, nil
	case errors.Is(err, jsondoc.ErrEncoding):
		return v, errNotUTF8
	}
	return v, command.ReplyError(code + err.Error())
}

func pathError(err error) error {
	if errors.Is(err, jsonpath.ErrTooComplex) {
		return command.ReplyError("ERR " + err.Error())
	}
	return err
}

// read looks up the document of key number i.
func (c *call) read(i int) (found bool, err error) {
	o, found, err := c.ctx.Read(c.ctx.Keys[i], json.Is)
	if err != nil {
		return false, errWrongType
	}
	if found {
		c.use(i, json.Of(o))
	}
	return found, nil
}

// orNull replies with null unless there is an error.
func (c *call) orNull(err error) error {
	if err == nil {
		c.w.Null()
	}
	return err
}
