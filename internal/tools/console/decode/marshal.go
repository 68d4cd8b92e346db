package decode

import "strings"

// marshal reads Ruby's Marshal format 4.8; see docs.ruby-lang.org/en/3.3/marshal_rdoc.html.
type marshal struct {
	*reader
	symbols []*node // symbols seen so far; repeats refer to them by index
}

func readMarshal(r *reader) *node {
	r.expect("\x04\x08")
	return (&marshal{reader: r}).value()
}

var marshalConstants = map[byte]string{'0': "nil", 'T': "true", 'F': "false"}

func (m *marshal) value() *node {
	switch tag := m.byte(); tag {
	case '0', 'T', 'F':
		return scalar(marshalConstants[tag])
	case 'i':
		return scalar(m.long())
	case 'l':
		sign := strings.TrimPrefix(name(m.take(1)), "+")
		return scalar(sign + m.integer(2*m.long()).String())
	case 'f', 'c', 'm': // a float, a class, a module
		return scalar(name(m.bytes()))
	case '"':
		return quoted(m.bytes())
	case '/':
		defer m.byte() // skip the regexp's options
		return scalar("/" + name(m.bytes()) + "/")
	case ':':
		m.symbols = append(m.symbols, scalar(":"+name(m.bytes())))
		return m.symbols[len(m.symbols)-1]
	case ';':
		return m.earlier(m.symbols, m.long())
	case '@':
		return reference(m.long())
	case '[':
		return m.elements(list(""), m.long(), m.value)
	case '{':
		return m.pairs(object(""), m.long(), m.value)
	case '}':
		return m.pairs(object(""), m.long(), m.value).set(scalar("(default)"), m.nested(m.value))
	case 'o', 'S': // an object, a struct
		return m.pairs(object(m.class()), m.long(), m.value)
	case 'u': // the result of _dump
		return list(m.class()).add(quoted(m.bytes()))
	case 'U', 'C', 'e', 'd': // the result of marshal_dump, a subclass, an extended object, a C structure
		return list(m.class()).add(m.nested(m.value))
	case 'I':
		return m.withVariables()
	}
	return m.fail("an unknown tag")
}

// withVariables leaves out the instance variables of a scalar, which give its encoding.
func (m *marshal) withVariables() *node {
	value := m.nested(m.value)
	variables := m.pairs(object(""), m.long(), m.value)
	if value.brackets != "" {
		value.items = append(value.items, variables.items...)
	}
	return value
}

func (m *marshal) class() string { return strings.TrimPrefix(m.nested(m.value).text, ":") }

func (m *marshal) bytes() []byte { return m.take(m.long()) }

// long reads a number. Its first byte is a count of up to four more with the number's sign, or else the number itself,
// moved away from zero by five.
func (m *marshal) long() int {
	switch first := int(m.signed(1)); {
	case first > 4:
		return first - 5
	case first < -4:
		return first + 5
	case first < 0:
		return int(m.littleEndian(-first)) - 1<<(8*-first)
	default:
		return int(m.littleEndian(first))
	}
}
