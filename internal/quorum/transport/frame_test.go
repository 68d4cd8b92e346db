package transport

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"google.golang.org/protobuf/proto"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

func TestEnvelopeIsSentOnlyWhenItChanges(t *testing.T) {
	var e encoder
	for _, group := range []string{"first", "first", "second", "second", "first"} {
		m := heartbeat(1)
		m.Group = group
		testkit.NoError(t, e.add(m))
	}
	if n := bytes.Count(e.frames, []byte("Group")); n != 3 {
		t.Errorf("encoded %d envelopes, want 3", n)
	}
}

func TestBadFrames(t *testing.T) {
	for input, want := range map[string]error{
		"":                   io.EOF,
		"M\x00":              io.ErrUnexpectedEOF,
		"M\x00\x00\x00\x01":  io.ErrUnexpectedEOF,
		"M\x04\x00\x00\x01":  errMalformed,
		"?\x00\x00\x00\x00":  errMalformed,
		"R\x00\x00\x00\x01{": errMalformed,
	} {
		frames := newFrameReader(bytes.NewBufferString(input), maxMessageFrame)
		if _, err := frames.readMessage(); !errors.Is(err, want) {
			t.Errorf("readMessage(%q) = %v, want %v", input, err, want)
		}
	}
}

// FuzzFrameReader checks that any input gives an error, or messages that survive being sent on.
func FuzzFrameReader(f *testing.F) {
	var seed encoder
	report := quorum.Message{Envelope: transfer.Envelope, Report: &quorum.Report{Term: 1}}
	for _, m := range []quorum.Message{heartbeat(1), report, entry(2, []byte("data"))} {
		testkit.NoError(f, seed.add(m))
		f.Add(bytes.Clone(seed.frames))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		frames := newFrameReader(bytes.NewReader(input), maxMessageFrame)
		for {
			m, err := frames.readMessage()
			if err != nil {
				return
			}
			if (m.Raft == nil) == (m.Report == nil) {
				t.Fatalf("message = %v, want exactly one of Raft and Report", m)
			}
			var e encoder
			testkit.NoError(t, e.add(m))
			again, err := newFrameReader(bytes.NewReader(e.frames), maxMessageFrame).readMessage()
			if err != nil || again.Envelope != m.Envelope || !proto.Equal(again.Raft, m.Raft) {
				t.Fatalf("round trip = %v, %v, want %v", again, err, m)
			}
		}
	})
}
