package backup

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/replstream"
)

// --before accepts the position of a base backup without segments. Error messages suggest such a position if a server
// died before its first segment.
func TestPositionOfABaseWithoutSegments(t *testing.T) {
	at := replstream.Position{ID: strings.Repeat("a", 40), Offset: 700}
	base := &archive.Backup{Manifest: archive.Manifest{Shards: []archive.Shard{{Position: at}}}}
	h := history{backups: []*archive.Backup{base}}
	typed, err := replstream.ParsePosition(at.String())
	testkit.NoError(t, err)

	periods, err := h.find(t.Context(), Point{Before: []replstream.Position{typed}})
	if err != nil || len(periods) != 1 || periods[0].Base != base {
		t.Errorf("got %v and %v, want the base alone", periods, err)
	}
	typed.Offset++
	if _, err := h.find(t.Context(), Point{Before: []replstream.Position{typed}}); err == nil {
		t.Error("find accepted a position beyond a base without segments")
	}
}
