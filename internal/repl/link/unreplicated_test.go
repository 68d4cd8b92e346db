package link

import (
	"bytes"
	"strings"
	"testing"

	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/testkit"
)

// encode turns commands, with semicolons between them, into RESP.
func encode(commands string) (b []byte) {
	for command := range strings.SplitSeq(commands, ";") {
		b = resp.AppendCommand(b, strings.Fields(command)...)
	}
	return b
}

func TestCopyWritesKeepsOnlyWhatTheSuccessorLacks(t *testing.T) {
	f := feed.New(0)
	f.SetBacklog(1 << 20)
	defer f.SetBacklog(0)
	r, err := f.NewReader(0)
	testkit.NoError(t, err)
	defer r.Close()

	f.AppendControl(encode("set replicated 1; select 4; set replicated 2"))
	from := f.End()
	f.AppendControl(encode("ping; multi; set a 1; publish c m; exec; replconf getack *; select 5; select 6; del b"))

	var file bytes.Buffer
	writes, err := copyWrites(&file, r, 0, from, f.End())
	testkit.NoError(t, err)
	want := encode("SELECT 4; multi; set a 1; exec; SELECT 6; del b")
	if writes != 2 || !bytes.Equal(file.Bytes(), want) {
		t.Errorf("copied %d writes:\n%q, want\n%q", writes, file.Bytes(), want)
	}
}

func TestLimitedWriterRefusesTheFirstByteTooMany(t *testing.T) {
	var file bytes.Buffer
	w := &limitedWriter{to: &file, room: 4}
	_, err := w.Write([]byte("1234"))
	testkit.NoError(t, err)
	if _, err := w.Write([]byte("5")); err != errDiskShare || file.String() != "1234" {
		t.Errorf("file = %q, error %v; want 1234 and errDiskShare", file.String(), err)
	}
}
