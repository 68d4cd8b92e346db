package decode

import (
	"fmt"
	"strconv"
)

// java reads the stream of ObjectOutputStream, by chapter 6 of the Java Object Serialization Specification.
type java struct {
	*reader
	handles []javaHandle
}

// javaHandle is an earlier string, class or object that the stream can refer back to. For an object, both fields are
// nil.
type javaHandle struct {
	text  *node
	class *javaClass
}

type javaClass struct {
	name      string
	flags     byte
	fields    []javaField
	super     *javaClass
	ancestors int
}

type javaField struct {
	kind byte
	name *node
}

// The tags, which the specification calls TC_NULL and so on.
const (
	javaNull      = 0x70
	javaReference = 0x71
	javaClassDesc = 0x72
	javaObject    = 0x73
	javaString    = 0x74
	javaArray     = 0x75
	javaClassRef  = 0x76
	javaBlock     = 0x77
	javaEndBlock  = "\x78"
	javaLongBlock = 0x7a
	javaLongText  = 0x7c
	javaEnum      = 0x7e

	javaFirstHandle = 0x7e0000

	// Flags of a class that writes more than its fields, or something else.
	javaWriteMethod    = 0x01
	javaExternalizable = 0x04
)

func readJava(r *reader) *node {
	r.expect("\xac\xed\x00\x05")
	return (&java{reader: r}).value()
}

func (j *java) value() *node {
	switch j.byte() {
	case javaNull:
		return scalar("null")
	case javaReference:
		id, h := j.handle()
		if h.text != nil {
			return h.text
		}
		return reference(id)
	case javaString:
		return j.newString(2)
	case javaLongText:
		return j.newString(8)
	case javaBlock:
		return scalar(fmt.Sprintf("0x%x", j.counted(1)))
	case javaLongBlock:
		return scalar(fmt.Sprintf("0x%x", j.counted(4)))
	case javaClassRef:
		return scalar(j.newInstance().name + ".class")
	case javaEnum:
		return scalar(j.newInstance().name + "." + j.nested(j.value).unquoted())
	case javaArray:
		return j.array(j.newInstance().name)
	case javaObject:
		class := j.newInstance()
		return j.fill(object(class.name), class)
	}
	return j.fail("an unknown tag")
}

func (j *java) handle() (int, javaHandle) {
	id := int(j.bigEndian(4)) - javaFirstHandle
	if id < 0 || id >= len(j.handles) {
		j.fail("a reference to nothing")
		return 0, javaHandle{}
	}
	return id, j.handles[id]
}

func (j *java) newString(lengthSize int) *node {
	text := quoted(j.counted(lengthSize))
	j.handles = append(j.handles, javaHandle{text: text})
	return text
}

// newInstance reads the class of a new object, and gives that its handle.
func (j *java) newInstance() *javaClass {
	class := j.class()
	if class == nil {
		j.fail("an object without a class")
		return &javaClass{}
	}
	j.handles = append(j.handles, javaHandle{})
	return class
}

// class reads a class descriptor or a reference to one. It may return nil.
func (j *java) class() (class *javaClass) {
	switch j.byte() {
	case javaNull:
	case javaReference:
		_, h := j.handle()
		class = h.class
	case javaClassDesc:
		j.nested(func() *node {
			class = j.newClass()
			return nil
		})
	default:
		j.fail("an unknown kind of class")
	}
	return class
}

func (j *java) newClass() *javaClass {
	class := &javaClass{name: name(j.counted(2))}
	j.take(8) // serialVersionUID
	id := len(j.handles)
	j.handles = append(j.handles, javaHandle{})
	class.flags = j.byte()
	for range j.times(int(j.bigEndian(2))) {
		field := javaField{j.byte(), scalar(name(j.counted(2)))}
		if field.kind == 'L' || field.kind == '[' {
			j.nested(j.value) // the field's type name
		}
		class.fields = append(class.fields, field)
	}
	j.annotations(list(""))
	class.super = j.class()
	if class.super != nil {
		class.ancestors = class.super.ancestors + 1
	}
	if class.ancestors > maxDepth {
		j.fail("too many superclasses")
	}
	j.handles[id].class = class // only now, so that no class can be its own ancestor
	return class
}

func (j *java) annotations(to *node) *node {
	for j.err == nil && !j.skip(javaEndBlock) {
		to.add(j.nested(j.value))
	}
	return to
}

// fill reads the fields of an object, those of its superclasses first.
func (j *java) fill(to *node, class *javaClass) *node {
	if class.flags&javaExternalizable != 0 {
		return j.annotations(to)
	}
	if class.super != nil {
		j.fill(to, class.super)
	}
	for i := range j.times(len(class.fields)) {
		to.set(class.fields[i].name, j.typed(class.fields[i].kind))
	}
	if class.flags&javaWriteMethod != 0 {
		j.annotations(to)
	}
	return to
}

// array reads an array whose class has a name such as [I.
func (j *java) array(class string) *node {
	switch {
	case len(class) < 2:
		return j.fail("an array without a type")
	case class == "[B":
		return quoted(j.counted(4))
	}
	return j.elements(list(""), int(j.signed(4)), func() *node { return j.typed(class[1]) })
}

var javaIntegerSizes = map[byte]int{'B': 1, 'S': 2, 'I': 4, 'J': 8}

func (j *java) typed(kind byte) *node {
	switch kind {
	case 'B', 'S', 'I', 'J':
		return scalar(j.signed(javaIntegerSizes[kind]))
	case 'C':
		return scalar(strconv.QuoteRune(rune(j.bigEndian(2))))
	case 'Z':
		return scalar(j.byte() != 0)
	case 'F':
		return j.float32()
	case 'D':
		return j.float64()
	}
	return j.nested(j.value)
}
