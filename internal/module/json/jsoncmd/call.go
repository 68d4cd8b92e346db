package jsoncmd

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
)

// A reader or writer is not used again if its buffers have grown beyond these sizes.
const (
	maxKeptValues = 4 << 10
	maxKeptBytes  = 256 << 10
)

// call is what a reader and a writer have in common: the running command, and its current path.
type call struct {
	ctx   *command.Ctx
	out   *resp.Writer // ctx.W
	meter meter

	path   jsonpath.Path
	finder jsonpath.Finder
	parser jsondoc.Parser // holds the values among the arguments, and those that the command computes
}

func (c *call) begin(ctx *command.Ctx) {
	c.ctx = ctx
	c.out = ctx.W
	c.meter.begin(ctx)
	c.setBudget(ctx.Budget())

	// Another server, perhaps with fewer limits, has already accepted a replayed command.
	c.parser.Lenient = ctx.Replayed()
	c.finder.Unlimited = ctx.Replayed()
}

// end takes back an unfinished reply if the command has failed. It reports whether c is small enough to be used again.
func (c *call) end(err error) (reusable bool) {
	if err != nil {
		c.out.Buf = c.out.Buf[:c.ctx.ReplyStart]
	}
	reusable = len(c.meter.usedKeys) <= maxKeptValues
	clear(c.meter.usedKeys)
	c.parser.Reset()
	c.parser.ArrayPrecision = jsondoc.Unrounded
	return reusable
}

// setBudget sets the budget that further work is charged to. With nil, nothing is charged.
func (c *call) setBudget(b *budget.Budget) {
	c.meter.budget = b
	c.finder.Budget = b
}

// setPathOrProjection parses text and makes it the current path.
func (c *call) setPathOrProjection(text []byte) error { return pathError(c.path.Reset(text)) }

// setPath parses text and makes it the current path. It rejects projections, whose results are not part of the
// document. For a replayed command, it falls back to the older path syntax.
func (c *call) setPath(text []byte) error {
	err := c.path.Reset(text)
	refused := err != nil || c.path.IsProjection()
	if refused && c.ctx.Replayed() {
		err = c.path.ResetOld(text)
	}
	if err == nil && c.path.IsProjection() {
		err = jsonpath.ErrProjection
	}
	return pathError(err)
}

// Only some commands of RedisJSON put a code before the syntax errors of values.
const (
	withCode    = "ERR "
	withoutCode = ""
)

// parseValue parses JSON text. The value is valid until the command ends. code is withCode or withoutCode.
func (c *call) parseValue(text []byte, code string) (jsondoc.Value, error) {
	v, err := c.parser.Add(text)
	switch {
	case err == nil:
		return v, nil
	case errors.Is(err, jsondoc.ErrEncoding):
		return v, errNotUTF8
	}
	return v, command.ReplyError(code + err.Error())
}

// defaultPath is the root, as a legacy path.
var defaultPath = []byte(".")

// pathArg returns argument i, or defaultPath if the command has no such argument.
func pathArg(ctx *command.Ctx, i int) []byte {
	if i < len(ctx.Argv) {
		return ctx.Arg(i)
	}
	return defaultPath
}

// orNull replies with null, unless there is an error.
func orNull(ctx *command.Ctx, err error) error {
	if err == nil {
		ctx.W.Null()
	}
	return err
}

// clampIndex turns an index into n elements, which may count from the end, into one from 0 to highest.
func clampIndex(i int64, n, highest int) int {
	if i < 0 {
		i += int64(n)
	}
	return int(max(0, min(i, int64(highest))))
}
