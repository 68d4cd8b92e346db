package transport

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sigrun/internal/quorum"
)

// A frame is its type, the size of its body as four bytes in big-endian order, and the body.
const frameHeaderSize = 5

type frameType byte

const (
	frameEnvelope  frameType = 'E' // a quorum.Envelope in JSON, which holds for the messages that follow
	frameRaft      frameType = 'M' // a message of the Raft library, as a protocol buffer
	frameReport    frameType = 'R' // a quorum.Report in JSON
	frameSample    frameType = 'S' // a quorum.Sample in JSON
	frameHello     frameType = 'H' // a quorum.Hello in JSON
	frameOffer     frameType = 'O' // a snapshot offer in JSON
	frameKeepAlive frameType = 'K' // empty: the snapshot's receiver is still working
	frameProceed   frameType = 'P' // empty: the receiver asks for the snapshot file
	frameDone      frameType = 'D' // empty: the receiver has stored the snapshot
	frameFailed    frameType = 'F' // the error text from the snapshot's receiver
)

// Sizes in bytes.
const (
	maxMessageFrame = 64 << 20 // body limit for messages, and for a Hello, which lists all users
	maxSmallFrame   = 1 << 20  // body limit for all other frames
	maxKeptBuffer   = 4 << 20  // a buffer that has grown beyond this is not reused
	readStep        = 1 << 20  // how far a buffer grows ahead of the bytes that have arrived
	largestPacket   = 9216     // a jumbo frame of Ethernet
)

var padding = bytes.Repeat([]byte{' '}, largestPacket)

var errMalformed = errors.New("malformed frame")

// appendFrame appends a frame to dst, and has appendBody add the body.
func appendFrame(dst []byte, t frameType, appendBody func([]byte) ([]byte, error)) ([]byte, error) {
	start := len(dst)
	frame, err := appendBody(append(dst, byte(t), 0, 0, 0, 0))
	if err != nil {
		return dst, fmt.Errorf("%w: %w", errMalformed, err)
	}
	size := len(frame) - start - frameHeaderSize
	if size > maxMessageFrame {
		return dst, fmt.Errorf("%w: %d bytes are too many", errMalformed, size)
	}
	binary.BigEndian.PutUint32(frame[start+1:], uint32(size))
	return frame, nil
}

func appendJSON(dst []byte, t frameType, v any) ([]byte, error) {
	return appendFrame(dst, t, func(b []byte) ([]byte, error) {
		body, err := json.Marshal(v)
		return append(b, body...), err
	})
}

// appendPaddedJSON appends v as a JSON frame, padded with spaces to fill at least one packet on any network.
func appendPaddedJSON(dst []byte, t frameType, v any) ([]byte, error) {
	return appendFrame(dst, t, func(b []byte) ([]byte, error) {
		body, err := json.Marshal(v)
		return append(append(b, body...), padding...), err
	})
}

func writeJSON(w io.Writer, t frameType, v any) error {
	frame, err := appendJSON(nil, t, v)
	if err == nil {
		_, err = w.Write(frame)
	}
	return err
}

// writeText writes a frame with a single call of w.Write.
func writeText(w io.Writer, t frameType, text string) error {
	frame, err := appendFrame(nil, t, func(b []byte) ([]byte, error) { return append(b, text...), nil })
	if err == nil {
		_, err = w.Write(frame)
	}
	return err
}

// emptied returns b without its content, or nil if it is too large to keep.
func emptied(b []byte) []byte {
	if cap(b) > maxKeptBuffer {
		return nil
	}
	return b[:0]
}

// encoder turns the messages of one connection into frames.
type encoder struct {
	frames   []byte
	envelope quorum.Envelope // the last message's envelope
}

// add appends m to e.frames. After an error, the connection must end.
func (e *encoder) add(m quorum.Message) (err error) {
	if m.Envelope != e.envelope {
		e.envelope = m.Envelope
		if e.frames, err = appendJSON(e.frames, frameEnvelope, e.envelope); err != nil {
			return err
		}
	}
	switch {
	case m.Sample != nil:
		e.frames, err = appendJSON(e.frames, frameSample, m.Sample)
	case m.Raft == nil:
		e.frames, err = appendJSON(e.frames, frameReport, m.Report)
	default:
		e.frames, err = appendFrame(e.frames, frameRaft, func(b []byte) ([]byte, error) {
			return proto.MarshalOptions{}.MarshalAppend(b, m.Raft)
		})
	}
	return err
}

// pad appends a large frame that changes nothing, because it repeats the envelope.
func (e *encoder) pad() (err error) {
	e.frames, err = appendPaddedJSON(e.frames, frameEnvelope, e.envelope)
	return err
}

// frameReader reads frames, and never beyond the end of one.
type frameReader struct {
	r        io.Reader
	limit    uint32 // maximum body size, in bytes
	header   [frameHeaderSize]byte
	body     []byte
	envelope quorum.Envelope
}

func newFrameReader(r io.Reader, limit uint32) *frameReader { return &frameReader{r: r, limit: limit} }

// read returns the next frame. Its body is valid until the next call. The error is io.EOF only between frames.
func (f *frameReader) read() (frameType, []byte, error) {
	f.body = emptied(f.body)
	if _, err := io.ReadFull(f.r, f.header[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(f.header[1:])
	if size > f.limit {
		return 0, nil, fmt.Errorf("%w: %d bytes are too many", errMalformed, size)
	}
	for have := 0; have < int(size); have = len(f.body) {
		step := min(int(size)-have, readStep)
		f.body = slices.Grow(f.body, step)[:have+step]
		if _, err := io.ReadFull(f.r, f.body[have:]); err != nil {
			return 0, nil, unexpectedEOF(err)
		}
	}
	return frameType(f.header[0]), f.body, nil
}

// readJSON reads a frame of the given type into v.
func (f *frameReader) readJSON(want frameType, v any) error {
	t, body, err := f.read()
	if err != nil {
		return err
	}
	if t != want {
		return unexpectedFrame(t)
	}
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("%w: %w", errMalformed, err)
	}
	return nil
}

// readMessage returns the next message, which shares no memory with f.
func (f *frameReader) readMessage() (m quorum.Message, err error) {
	for m.Raft == nil && m.Report == nil && m.Sample == nil {
		t, body, err := f.read()
		if err != nil {
			return quorum.Message{}, err
		}
		switch t {
		case frameEnvelope:
			f.envelope = quorum.Envelope{}
			err = json.Unmarshal(body, &f.envelope)
		case frameRaft:
			m.Raft = new(pb.Message)
			err = proto.Unmarshal(body, m.Raft)
		case frameReport:
			m.Report = new(quorum.Report)
			err = json.Unmarshal(body, m.Report)
		case frameSample:
			m.Sample = new(quorum.Sample)
			err = json.Unmarshal(body, m.Sample)
		default:
			return quorum.Message{}, unexpectedFrame(t)
		}
		if err != nil {
			return quorum.Message{}, fmt.Errorf("%w: %w", errMalformed, err)
		}
	}
	m.Envelope = f.envelope
	return m, nil
}

func unexpectedFrame(t frameType) error { return fmt.Errorf("%w: unexpected type %q", errMalformed, t) }

// unexpectedEOF turns io.EOF into io.ErrUnexpectedEOF, and leaves other errors alone.
func unexpectedEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// kind says what a connection is for.
type kind byte

const (
	kindMessages kind = 'm'
	kindProbe    kind = 'h'
	kindSnapshot kind = 's'
	kindPipe     kind = 'p'
)

// Every connection starts with a prefix: the magic, the version, the kind and CRLF. To a client port this is a
// malformed RESP array, so such a port answers at once, and does not parse the TLS handshake as commands.
const (
	magic      = "*SIGRUN-QUORUM"
	version    = "1"
	lineEnd    = "\r\n"
	prefixSize = len(magic) + len(version) + 1 + len(lineEnd)
)

func (k kind) prefix() string { return magic + version + string(k) + lineEnd }

// readPrefix reads exactly one prefix.
func readPrefix(r io.Reader) (kind, error) {
	var prefix [prefixSize]byte
	if _, err := io.ReadFull(r, prefix[:]); err != nil {
		return 0, err
	}
	for _, k := range []kind{kindMessages, kindProbe, kindSnapshot, kindPipe} {
		if string(prefix[:]) == k.prefix() {
			return k, nil
		}
	}
	if string(prefix[:len(magic)]) == magic {
		return 0, fmt.Errorf("it speaks another version of the protocol between members: %q", prefix[len(magic):])
	}
	return 0, errOtherProtocol
}
