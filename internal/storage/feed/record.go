package feed

import (
	"bytes"

	"sigrun/internal/net/resp"
)

// All readers of the feed get the same bytes, or their offsets would differ. Other servers do not know QUORUM RECORD,
// the effect that changes a shard's record. So the feed has it as the text of a PING, which they ignore:
//
//	PING "QUORUM RECORD record"

const recordPrefix = "QUORUM RECORD "

// AppendRecord appends the PING that stands for QUORUM RECORD with the argument record.
func AppendRecord(dst, record []byte) []byte {
	return resp.AppendCommand(dst, "PING", recordPrefix+string(record))
}

// UnwrapRecord takes the words of a PING, and returns the words of the QUORUM RECORD that it stands for, or nil. The
// last word is a view of ping.
func UnwrapRecord(ping [][]byte) [][]byte {
	if len(ping) != 2 || !bytes.HasPrefix(ping[1], []byte(recordPrefix)) {
		return nil
	}
	return bytes.SplitN(ping[1], []byte(" "), 3)
}
