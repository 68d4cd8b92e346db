package cells

import (
	"slices"
	"strings"
	"testing"
)

func TestRecords(t *testing.T) {
	long := strings.Repeat("é", 64)
	records := parseRecords("Package: a\nMaintainer: \"Zoë\" <z@x>\nTag: one,\n two: three\nEmpty:\n\n\n\n" +
		"Size: 12\nOther: x\nVersion: " + long + "cut\n")
	if len(records) != 2 {
		t.Fatalf("got %q, want two records", records)
	}
	const wantJSON = `{"Package": "a", "Maintainer": "\"Zo\u00eb\" <z@x>", "Tag": "one,"}` // by Python's json.dumps
	if got := records[0].json(); got != wantJSON {
		t.Errorf("got %s, want %s", got, wantJSON)
	}
	want := []string{"HSET", "package:7", "Package", "", "Version", long, "Installed-Size", "", "Architecture", "",
		"Section", "", "Priority", "", "Size", "12"}
	if got, _ := asShortHashes(7, records[1]); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
