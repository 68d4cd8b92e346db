package rdb

import (
	"bytes"
	"testing"
)

// plainSink converts each value to the body of an ordinary hash.
type plainSink struct {
	Discard
	bodies []string
}

func (s *plainSink) Key(_ []byte, _ Meta, typ byte, r *Reader) error {
	if !IsCompactHash(typ) {
		return Skip(r, typ)
	}
	body, err := AppendCompactHash(nil, r, typ)
	s.bodies = append(s.bodies, string(body))
	return err
}

func TestAppendCompactHash(t *testing.T) {
	const (
		names  = "\x02\x01f\x02gg"
		values = "\x01v\x02ww"
		packed = "\x10" + "\x10\x00\x00\x00\x03\x00" + "\x07\x01" + "\x81v\x02" + "\x82ww\x03" + "\xff"
		file   = "REDIS0015" + "\xf2\x07" + names +
			"\x1d\x01a" + "\x01" + names + packed +
			"\x1e\x01b" + packed +
			"\x1f\x01c" + "\x01" + names + values +
			"\x20\x01d" + "\x07" + values +
			"\x04\x01e" + "\x01\x01f\x01v" + "\xff"
		want = "\x02" + "\x01f\x01v" + "\x02gg\x02ww"
	)
	sink := new(plainSink)
	if _, err := Load(bytes.NewReader(summed(file)), LoadOptions{}, sink); err != nil || len(sink.bodies) != 4 {
		t.Fatalf("Load gives %d hashes, %v, want 4", len(sink.bodies), err)
	}
	for i, got := range sink.bodies {
		if got != want {
			t.Errorf("type %d becomes %q, want %q", 29+i, got, want)
		}
	}
}
