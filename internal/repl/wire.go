package repl

import (
	"strconv"
	"strings"

	"sigrun/internal/net/resp"
)

// The commands that a primary adds to the stream by itself.
const (
	pingCommand   = "*1\r\n$4\r\nping\r\n"
	getAckCommand = "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n"
)

// keepAlive is what both sides send each second while a full sync keeps them silent.
const keepAlive = "\n"

// MarkLength is the size in bytes of the mark around a snapshot of unknown length.
const MarkLength = 40

// Error is an error reply, with its code.
type Error string

// Error returns the reply.
func (e Error) Error() string { return string(e) }

func encode(words ...string) string { return string(resp.AppendCommand(nil, words...)) }

func itoa(n int64) string { return strconv.FormatInt(n, 10) }

// Ack returns the command with which a replica reports how far it has applied the stream,
// and how far its AOF is synced. durable is -1 without an AOF.
func Ack(applied, durable int64) string {
	if durable < 0 {
		return encode("REPLCONF", "ACK", itoa(applied))
	}
	return encode("REPLCONF", "ACK", itoa(applied), "FACK", itoa(durable))
}

// ArchiverAck returns the REPLCONF ACK with which an archiver reports how far it has read and stored the stream. Older
// servers ignore the stored part.
func ArchiverAck(read int64, s Stored) string {
	return encode("REPLCONF", "ACK", itoa(read), "STORED", itoa(s.Offset), "UNTIL", itoa(s.UnixMilli))
}

func validID(id string) bool {
	return len(id) == IDLength && strings.Trim(id, "0123456789abcdefABCDEF") == ""
}

// parseOffset parses a replication offset. It accepts at most 62 bits, so that the offset cannot overflow as it grows.
func parseOffset(text string) (int64, bool) {
	n, err := strconv.ParseUint(text, 10, 62)
	return int64(n), err == nil
}

// printable makes text from another server fit for one line of the log or of INFO.
func printable(text string) string {
	const maxLength = 512
	return strings.Map(func(r rune) rune { return max(r, ' ') }, text[:min(len(text), maxLength)])
}
