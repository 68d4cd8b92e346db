package json

import (
	"strings"
	"testing"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// TestSavingInParts bounds the parts. The tests of jsoncmd load the commands, and save under writes.
func TestSavingInParts(t *testing.T) {
	text := `{"list":[` + strings.Repeat(`{"n":1.5,"s":"a\nb"},`, 20_000) + `0],` +
		`"text":"` + strings.Repeat(`é\"`, 20_000) + `"}`
	root, err := new(jsondoc.Parser).Parse([]byte(text))
	testkit.NoError(t, err)
	h := heaptest.New(t)
	doc := new(jsondoc.Editor).New(h, root)
	defer value.Discard(h, value.KindJSON, uint64(doc.Ref))
	save := func(next func(*saving) []byte) (whole []byte) {
		for s, done := (&saving{snapshot: doc.Freeze()}), false; !done; {
			done = s.TakeRDB(h, partText)
			part := next(s)
			whole = append(whole, part...)
			if len(part) > maxWholeText {
				t.Fatalf("a part has %d bytes, want at most %d", len(part), maxWholeText)
			}
		}
		return whole
	}
	for _, p := range []*rdb.Compressor{nil, {}} {
		body := save(func(s *saving) []byte { return s.AppendRDB(nil, p) })
		if decode(t, h, body) != text || (p != nil) != (len(body) < len(text)/2) {
			t.Errorf("compression %v: saved %d bytes, want the same document, below %d only if compressed",
				p != nil, len(body), len(text)/2)
		}
	}
	commands := save(func(s *saving) []byte { return s.AppendCommands(nil, []byte("k")) })
	if len(commands) < len(text) {
		t.Errorf("the commands have %d bytes, want at least %d", len(commands), len(text))
	}
}
