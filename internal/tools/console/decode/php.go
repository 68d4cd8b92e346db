package decode

import (
	"fmt"
	"strconv"
)

// readPHP reads the output of PHP's serialize; see www.phpinternalsbook.com/php5/classes_objects/serialization.html.
func readPHP(r *reader) *node {
	if r.skip("N;") {
		return scalar("null")
	}
	tag := r.byte()
	r.expect(":")
	switch tag {
	case 'b':
		return scalar(phpNumber(r, ';') != 0)
	case 'i':
		return scalar(phpNumber(r, ';'))
	case 'd':
		return scalar(name(r.until(';')))
	case 'r', 'R':
		return reference(phpNumber(r, ';'))
	case 's':
		return quoted(phpBytes(r, `"`, `";`))
	case 'E': // a case of an enum
		return scalar(name(phpBytes(r, `"`, `";`)))
	case 'a':
		return phpPairs(r, "")
	case 'O':
		return phpPairs(r, name(phpBytes(r, `"`, `":`)))
	case 'C': // a class with a format of its own
		return list(name(phpBytes(r, `"`, `":`))).add(quoted(phpBytes(r, "{", "}")))
	}
	return r.fail("an unknown tag")
}

func phpNumber(r *reader, end byte) int {
	n, err := strconv.Atoi(string(r.until(end)))
	if err != nil {
		r.fail("a bad number")
	}
	return n
}

// phpBytes reads a length, and then that many bytes between two delimiters.
func phpBytes(r *reader, before, after string) []byte {
	n := phpNumber(r, ':')
	r.expect(before)
	defer r.expect(after)
	return r.take(n)
}

func phpPairs(r *reader, class string) *node {
	n := phpNumber(r, ':')
	r.expect("{")
	defer r.expect("}")
	return r.pairs(object(class), n, func() *node { return readPHP(r) })
}

// igbinary reads version 2 of the format of PHP's extension of that name; see github.com/igbinary/igbinary. Most types
// have three tags in a row, for a number of 1, 2 or 4 bytes.
type igbinary struct {
	*reader
	strings []*node // strings seen so far; repeats refer to them by index
}

// The first tag of each type.
const (
	igNull           = 0x00
	igReference      = 0x01
	igFalse          = 0x04
	igTrue           = 0x05
	igInteger        = 0x06 // tags alternate between positive and negative
	igDouble         = 0x0c
	igEmpty          = 0x0d
	igStringByIndex  = 0x0e
	igString         = 0x11
	igArray          = 0x14
	igObject         = 0x17
	igObjectByIndex  = 0x1a
	igOwnFormat      = 0x1d
	igLongInteger    = 0x20
	igObjectRef      = 0x22
	igMayBeReference = 0x25
	igEnumCase       = 0x27
)

func readIgbinary(r *reader) *node {
	r.expect("\x00\x00\x00\x02")
	return (&igbinary{reader: r}).value()
}

func (g *igbinary) value() *node {
	tag := g.byte()
	is := func(first byte) bool { return tag >= first && tag < first+3 }
	number := func(first byte) int { return int(g.bigEndian(1 << (tag - first))) }
	sign := []string{"", "-"}[tag%2]
	switch {
	case tag == igNull:
		return scalar("null")
	case tag == igFalse, tag == igTrue:
		return scalar(tag == igTrue)
	case tag >= igInteger && tag < igDouble:
		return scalar(fmt.Sprint(sign, g.bigEndian(1<<((tag-igInteger)/2))))
	case tag == igLongInteger, tag == igLongInteger+1:
		return scalar(fmt.Sprint(sign, g.bigEndian(8)))
	case tag == igDouble:
		return g.float64()
	case tag == igEmpty:
		return quoted(nil)
	case is(igString):
		return g.newString(number(igString))
	case is(igStringByIndex):
		return g.earlier(g.strings, number(igStringByIndex))
	case is(igArray):
		return g.pairs(object(""), number(igArray), g.value)
	case is(igObject):
		return g.instance(g.newString(number(igObject)))
	case is(igObjectByIndex):
		return g.instance(g.earlier(g.strings, number(igObjectByIndex)))
	case is(igOwnFormat):
		return quoted(g.take(number(igOwnFormat)))
	case is(igReference):
		return reference(number(igReference))
	case is(igObjectRef):
		return reference(number(igObjectRef))
	case tag == igMayBeReference, tag == igEnumCase:
		return g.nested(g.value)
	}
	return g.fail("an unknown tag")
}

func (g *igbinary) newString(size int) *node {
	s := quoted(g.take(size))
	g.strings = append(g.strings, s)
	return s
}

func (g *igbinary) instance(class *node) *node {
	content := g.nested(g.value)
	if content.brackets == "" {
		content = list("").add(content)
	}
	content.text = class.unquoted()
	return content
}
