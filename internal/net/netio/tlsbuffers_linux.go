//go:build linux && !portable

package netio

import (
	"bytes"
	"crypto/tls"
	"reflect"
	"unsafe"
)

// A tls.Conn keeps its input buffers for life. They grow to the largest record that it has ever read, and then take
// five times as much as the rest of an idle connection. The package offers no way to free them.
//
// So the loop reaches into the tls.Conn. It lends a buffer for each read, and takes it back unless it holds a part of a
// record. With a release of Go that lacks these fields, connections just keep their buffers, and
// TestIdleTLSConnectionIsSmall fails.
var (
	recordsField   = bufferField("rawInput") // the records that are being read
	handshakeField = bufferField("hand")     // the handshake messages that are being read
)

// bufferField returns a function that finds a field of type bytes.Buffer in a tls.Conn.
func bufferField(name string) func(tc *tls.Conn) *bytes.Buffer {
	field, found := reflect.TypeFor[tls.Conn]().FieldByName(name)
	if !found || field.Type != reflect.TypeFor[bytes.Buffer]() {
		return func(*tls.Conn) *bytes.Buffer { return new(bytes.Buffer) }
	}
	return func(tc *tls.Conn) *bytes.Buffer { return (*bytes.Buffer)(unsafe.Add(unsafe.Pointer(tc), field.Offset)) }
}

// lend gives tc a buffer for its records, unless it has one.
func (s *tlsScratch) lend(tc *tls.Conn) {
	if records, last := recordsField(tc), len(s.inputs)-1; records.Cap() == 0 && last >= 0 {
		*records, s.inputs[last] = s.inputs[last], bytes.Buffer{}
		s.inputs = s.inputs[:last]
	}
}

// takeBack takes the empty buffers of tc. Its last Read must have failed with errLater, because until then it may hold
// plaintext in the buffer of the records.
func (s *tlsScratch) takeBack(tc *tls.Conn) {
	if messages := handshakeField(tc); messages.Len() == 0 {
		*messages = bytes.Buffer{}
	}
	records := recordsField(tc)
	if records.Len() > 0 {
		return
	}
	if len(s.inputs) < carryKept {
		s.inputs = append(s.inputs, *records)
	}
	*records = bytes.Buffer{}
}
