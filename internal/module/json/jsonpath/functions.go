package jsonpath

import (
	"math"
	"slices"

	"sigrun/internal/module/json/jsondoc"
)

// function is a function of one or two arguments. For arguments of the wrong kind, its result is Nothing.
type function struct {
	call       func(c *calculator, a, b result) result
	arity      int
	variadic   bool // takes one or more arguments, and call is folded over them
	takesQuery bool // the argument must not be a literal
	result     resultType
}

// resultType is the declared type of a function's result (RFC 9535, section 2.4.1).
type resultType uint8

const (
	untyped     resultType = iota // a function of Redis, which may stand anywhere
	valueType                     // must be compared; not valid as a filter test by itself
	logicalType                   // true or false
)

var functions = map[string]*function{
	// These are from RFC 9535.
	"length": {call: (*calculator).length, arity: 1, result: valueType},
	"count":  {call: (*calculator).count, arity: 1, result: valueType, takesQuery: true},
	"value":  {call: onlyValue, arity: 1, result: valueType, takesQuery: true},
	"match":  {call: matching(byMatch), arity: 2, result: logicalType},
	"search": {call: matching(bySearch), arity: 2, result: logicalType},

	// These are from Redis.
	"first":   {call: elementAt(0), arity: 1},
	"last":    {call: elementAt(-1), arity: 1},
	"index":   {call: (*calculator).index, arity: 2},
	"keys":    {call: (*calculator).keys, arity: 1},
	"append":  {call: (*calculator).append, arity: 2},
	"concat":  {call: (*calculator).concat, arity: 1, variadic: true},
	"abs":     {call: (*calculator).abs, arity: 1},
	"ceiling": {call: rounding(math.Ceil), arity: 1},
	"floor":   {call: rounding(math.Floor), arity: 1},
	"min":     {call: extreme(-1), arity: 1},
	"max":     {call: extreme(1), arity: 1},
	"sum":     {call: (*calculator).sum, arity: 1},
	"avg":     {call: (*calculator).average, arity: 1},
	"stddev":  {call: (*calculator).deviation, arity: 1},
}

func (c *calculator) length(a, _ result) result {
	if a.form == list {
		return c.count(a, result{})
	}
	if v, ok := a.value(); ok {
		if n, ok := c.finder.lengthOf(v); ok {
			return c.integer(int64(n))
		}
	}
	return result{}
}

func (c *calculator) count(a, _ result) result { return c.integer(int64(len(a.values))) }

func onlyValue(_ *calculator, a, _ result) result {
	if len(a.values) != 1 {
		return result{}
	}
	return result{values: a.values}
}

// matching makes match() or search().
func matching(use patternUse) func(c *calculator, a, b result) result {
	return func(c *calculator, a, b result) result {
		text, hasText := a.value()
		expression, hasExpression := b.value()
		found := hasText && hasExpression && c.finder.matches(text, expression, use)
		return c.one(c.computed.Bool(found))
	}
}

// element returns one of the values that a.elements yields. i may count from the end.
func (c *calculator) element(a result, i int) result {
	if array, ok := a.ofKind(jsondoc.Array); ok {
		return c.finder.lookUp(array, []selector{{kind: byIndex, index: i}})
	}
	i = fromStart(i, len(a.values))
	if a.form == single || i < 0 || i >= len(a.values) {
		return result{}
	}
	return result{values: a.values[i : i+1]}
}

func elementAt(i int) func(c *calculator, a, _ result) result {
	return func(c *calculator, a, _ result) result { return c.element(a, i) }
}

// index ignores the fraction of b, as Redis does.
func (c *calculator) index(a, b result) result {
	i, ok := b.number()
	if !ok || math.Abs(i.Float()) > maxIndex {
		return result{}
	}
	return c.element(a, int(i.Float()))
}

// keys lists the names in an object, or in all objects among several matches.
func (c *calculator) keys(a, _ result) result {
	_, isObject := a.ofKind(jsondoc.Object)
	if !isObject && (a.form != nodes || len(a.values) < 2) {
		return result{}
	}

	mark := c.mark()
	for _, object := range a.values {
		for name := range object.Members() {
			if !c.reserveString(len(name)) || !c.push(c.computed.String(name)) {
				return result{}
			}
		}
	}
	return c.pushedSince(mark, list)
}

// append lists the elements of an array, or else the values of a, and then b. Several values of b become one array.
func (c *calculator) append(a, b result) result {
	last, ok := b.value()
	if !ok {
		if last, ok = c.array(b); !ok {
			return result{}
		}
	}
	if _, isArray := a.ofKind(jsondoc.Array); !isArray {
		a.form = list
	}

	mark := c.mark()
	for element := range a.elements() {
		if !c.push(element) {
			return result{}
		}
	}
	c.push(last)
	return c.pushedSince(mark, list)
}

// array makes an array of the values of r, unless r is Nothing or a query without a match.
func (c *calculator) array(r result) (_ jsondoc.Value, ok bool) {
	if len(r.values) == 0 && r.form != list {
		return jsondoc.Value{}, false
	}
	size := 0
	for _, v := range r.values {
		bytes := int(weight(v))
		if !c.finder.spend(bytes / bytesPerCompare) {
			return jsondoc.Value{}, false
		}
		size += bytes
	}
	if !c.reserve(size) {
		return jsondoc.Value{}, false
	}
	return c.computed.Array(r.values), true
}

func (c *calculator) concat(a, b result) result {
	x, isString := a.ofKind(jsondoc.String)
	y, isAlsoString := b.ofKind(jsondoc.String)
	if !isString || !isAlsoString || !c.reserveString(x.Len()+y.Len()) {
		return result{}
	}
	return c.one(c.computed.String(slices.Concat(x.Bytes(), y.Bytes())))
}
