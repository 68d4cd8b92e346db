package transport

import (
	"fmt"
	"io"
)

// kind says what a connection is for.
type kind byte

const (
	kindMessages kind = 'm'
	kindProbe    kind = 'h'
	kindSnapshot kind = 's'
	kindPipe     kind = 'p'
)

// A prefix is the magic, the version, the kind and a line end. To a client port it is a malformed array, so that such
// a port answers at once, and does not take the handshake for commands.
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
