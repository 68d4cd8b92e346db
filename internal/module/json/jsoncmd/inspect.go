package jsoncmd

import (
	"cmp"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
)

// miss is a reason why a command has no value to describe. RedisJSON's commands differ in how they answer each reason.
type miss uint8

const (
	noMiss      miss = iota // the reply is written, or there is an error
	noKey                   // the key is missing, and the path is a JSONPath
	noKeyLegacy             // the key is missing, and the path is a legacy path
	noMatch                 // a legacy path has no match
	wrongKind               // the first match of a legacy path has another kind
)

// inspect replies with a description of each match of a JSONPath, or of the first match of a legacy path. If it returns
// a miss, the reply is left to the caller.
func (r *reader) inspect(path []byte, wanted kindSet, describe format) (miss, error) {
	return r.inspectWith(r.setPath, path, wanted, describe)
}

// inspectWith is like inspect, but parses the path with setPath, so that the caller can allow projections.
func (r *reader) inspectWith(setPath func([]byte) error, path []byte, wanted kindSet, describe format) (miss, error) {
	m, err := r.tryInspect(setPath, path, wanted, describe)
	if m != noMiss && r.forValkey() {
		return noMiss, r.answerForValkey(m, wanted, describe)
	}
	return m, err
}

func (r *reader) tryInspect(setPath func([]byte) error, path []byte, wanted kindSet, describe format) (miss, error) {
	found, err := r.open(0)
	switch {
	case err != nil:
		return noMiss, err
	case !found && jsonpath.IsLegacy(path):
		return noKeyLegacy, nil
	case !found:
		return noKey, nil
	}

	if err := setPath(path); err != nil {
		return noMiss, err
	}
	if !r.path.Legacy() {
		return noMiss, r.writeMatches(wanted, describe)
	}

	found, err = r.findFirst(anyKind)
	switch {
	case err != nil:
		return noMiss, err
	case !found:
		return noMatch, nil
	case !wanted.has(r.first):
		return wrongKind, nil
	}
	describe(r.out, r.first)
	return noMiss, r.meter.chargeReply(0)
}

// finish takes the results of inspect, and answers a miss as most commands do. want is used only for wrongKind.
func (r *reader) finish(m miss, err error, want jsondoc.Kind) error {
	switch m {
	case noKey:
		return errNoKey
	case noKeyLegacy:
		r.out.Null()
	case noMatch:
		return errNoMatch(r.path.String(), anyKind)
	case wrongKind:
		return errWrongKind(want, r.first.TypeName())
	}
	return err
}

// typeOf answers JSON.TYPE key [path].
func typeOf(r *reader) error {
	if r.out.Proto3 { // RedisJSON wraps the reply once more
		r.out.Array(1)
	}
	m, err := r.inspect(pathArg(r.ctx, 2), anyKind, writeTypeName)
	if m != noMiss {
		r.out.Null()
	}
	return err
}

// strLen answers JSON.STRLEN key [path].
func strLen(r *reader) error {
	m, err := r.inspect(pathArg(r.ctx, 2), aString, writeLen)
	return r.finish(m, err, jsondoc.String)
}

// arrLen answers JSON.ARRLEN key [path].
func arrLen(r *reader) error {
	path := pathArg(r.ctx, 2)
	m, err := r.inspect(path, anArray, writeLen)
	switch m {
	case noMatch:
		return errNoMatch(string(path), anyKind)
	case wrongKind:
		return errNoMatch(string(path), anArray)
	}
	return r.finish(m, err, jsondoc.Array)
}

// objLen answers JSON.OBJLEN key [path].
func objLen(r *reader) error {
	path := pathArg(r.ctx, 2)
	m, err := r.inspect(path, anObject, writeLen)
	switch m {
	case noKey:
		return errNoMatch(string(path), anObject)
	case noMatch:
		r.out.Null()
		return nil
	}
	return r.finish(m, err, jsondoc.Object)
}

// objKeys answers JSON.OBJKEYS key [path].
func objKeys(r *reader) error {
	path, wanted := pathArg(r.ctx, 2), anObject
	if !jsonpath.IsLegacy(path) && r.forValkey() { // valkey-json gives a non-object an empty array, not null
		wanted = anyKind
	}
	m, err := r.inspect(path, wanted, func(out *resp.Writer, object jsondoc.Value) {
		if !anObject.has(object) {
			out.Array(0)
			return
		}
		out.Array(object.Len())
		for name := range object.Members() {
			if r.meter.chargeReply(len(name)) != nil {
				return
			}
			out.Bulk(name)
		}
	})
	switch m {
	case noMatch:
		r.out.Null()
		return nil
	case wrongKind:
		return errNoMatch(r.path.String(), anObject)
	}
	return r.finish(m, err, jsondoc.Object)
}

// arrIndex answers JSON.ARRINDEX key path value [start [stop]].
func arrIndex(r *reader) error {
	a := r.ctx.Args(2)
	path := a.Next()
	wanted, err := r.parseValue(a.Next(), withCode)
	if err != nil {
		return err
	}
	var start, stop int64
	if a.More() {
		start = a.IntOr(errNotInteger)
	}
	if a.More() {
		stop = a.IntOr(errNotInteger)
	}
	if a.More() {
		return command.ErrArity(r.ctx.Spec)
	}
	if err := a.Err(); err != nil {
		return err
	}

	m, err := r.inspect(path, anArray, func(out *resp.Writer, array jsondoc.Value) {
		index, steps := indexOf(array, wanted, start, stop)
		r.meter.budget.Work(steps)
		out.Int(index)
	})
	if m == noKey || m == noKeyLegacy {
		return errNoMatch(string(path), anyKind)
	}
	return r.finish(m, err, jsondoc.Array)
}

// indexOf returns the first position of wanted among the elements start..stop-1, or -1. Both bounds may count from the
// end, and a stop of 0 is the end. It also estimates the work that it has done.
func indexOf(array, wanted jsondoc.Value, start, stop int64) (index int64, steps int) {
	n := array.Len()
	from := clampIndex(start, n, n-1)
	to := clampIndex(cmp.Or(stop, int64(n)), n, n)

	elements, kind := array.Cursor(from), wanted.Kind()
	for i := from; i < to; i++ {
		element := elements.Next()
		steps++
		if element.Kind() != kind || kind == jsondoc.Int && element.Int() != wanted.Int() { // needs no call
			continue
		}
		if element.Len() == wanted.Len() { // otherwise Equal returns at once
			steps += element.Size() / bytesPerStep
		}
		if element.Equal(wanted) {
			return int64(i), steps
		}
	}
	return -1, steps
}

// respForm answers JSON.RESP key [path].
func respForm(r *reader) error {
	write := writeBracketed
	if r.forValkey() {
		write = writeBracketedPairs
	}
	m, err := r.inspectWith(r.setPathOrProjection, pathArg(r.ctx, 2), anyKind, r.chargedFirst(write))
	if m == noKey {
		r.out.Null()
		return nil
	}
	return r.finish(m, err, jsondoc.Null)
}
