package rdb

import (
	"bytes"
	"strings"
	"testing"
	"testing/iotest"
)

// payloadSink cuts each value out of a file.
type payloadSink struct {
	Discard
	payloads []string
}

func (s *payloadSink) Key(_ []byte, _ Meta, typ byte, r *Reader) error {
	payload, err := AppendPayload([]byte("kept"), r, typ)
	s.payloads = append(s.payloads, string(payload))
	return err
}

func TestAppendPayload(t *testing.T) {
	const (
		names     = "\x01\x01f"
		timedHash = "\x01\x00\x00\x00\x00\x00\x00\x00" + "\x01" + "\x05\x01f\x01v" // a type that only Redis has
	)
	long := string(AppendString(nil, []byte(strings.Repeat("x", 3*bufferSize)), nil))
	file := "REDIS0015" + "\xf2\x07" + names +
		"\x00\x01a" + long + "\x18\x01b" + timedHash + "\x20\x01c" + "\x07\x01v" + "\xff"
	bodies := []string{"\x00" + long, "\x18" + timedHash, "\x04" + "\x01\x01f\x01v"}

	sink := new(payloadSink)
	_, err := Load(iotest.OneByteReader(bytes.NewReader(summed(file))), LoadOptions{}, sink)
	if err != nil || len(sink.payloads) != len(bodies) {
		t.Fatalf("Load gives %d values, %v, want %d", len(sink.payloads), err, len(bodies))
	}
	for i, body := range bodies {
		want := "kept" + string(AppendDumpFooterFor([]byte(body), 0, VersionRedis88+1))
		if got := sink.payloads[i]; got != want || PayloadVersion(got) != 15 {
			t.Errorf("value %d becomes %.60q, want %.60q", i, got, want)
		}
	}
}
