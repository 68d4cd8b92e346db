package rdb

import (
	"bytes"
	"testing"
)

// TestSkipModules checks that SkipModules loads files with unknown module data, and counts what it skips.
func TestSkipModules(t *testing.T) {
	body := "\xf7" + moduleID + "\x02\x01\x05\x01v\x00\xfe\x00\x00\x01a\x01v\x07\x01k" + moduleID +
		"\x03abcd\x04abcdefgh\x02\x01\x05\x01v\x00\x00\x01b\x01v"
	sink := newMemorySink()
	o := LoadOptions{SkipModules: true, Log: sink.logf}
	stats, err := Load(bytes.NewReader(summed(v80+body+"\xff")), o, sink)
	if err != nil || stats.Loaded != 2 || stats.ModuleKeys != 1 || stats.ModuleData != 1 || len(sink.dbs[0]) != 2 {
		t.Errorf("Load = %+v, %v, want Loaded 2, ModuleKeys 1, ModuleData 1", stats, err)
	}
	if got, want := sink.logged(), "Skipped module data: 1 keys and 1 other records.\n"+done(2, 0); got != want {
		t.Errorf("logged %q, want %q", got, want)
	}
	meta := "\xf3\x02\x28" + metaKMT1 + "\x05\x01v\x00\x29" + metaKMT1 + "\x00\x00\x01k\x01v"
	stats, err = Load(bytes.NewReader(summed("REDIS0013"+meta+"\xff")), o, sink)
	if err != nil || stats.ModuleData != 2 || stats.Loaded != 1 {
		t.Errorf("Load = %+v, %v, want Loaded 1, ModuleData 2", stats, err)
	}
	for cut := range len(body) {
		if _, err := Load(bytes.NewReader([]byte(v80+body[:cut])), o, newMemorySink()); err == nil {
			t.Errorf("Load accepted a body truncated to %d bytes", cut)
		}
	}
}

// TestSameFile checks that the Readers of one file share its hash templates and notes.
func TestSameFile(t *testing.T) {
	whole := NewBytesReader([]byte("\x07\x02\x01f\x02gg"))
	part := NewBytesReader(nil)
	part.SameFile(whole)
	if err := whole.ReadTemplate(); err != nil {
		t.Fatal(err)
	}
	part.Reset([]byte("rest"))
	fields, err := part.Template(7)
	got := ""
	for name := range fields.All() {
		got += string(name) + " "
	}
	if err != nil || fields.Len() != 2 || got != "f gg " {
		t.Errorf("got %d fields %q, %v, want f and gg", fields.Len(), got, err)
	}
	for range fields.All() {
		break
	}
	part.Note(NoteStreamOrder)
	if Notes(whole.state().notes.Load()) != NoteStreamOrder {
		t.Error("a note on one reader is missing from the other")
	}
}

// TestBlankModuleRecords checks that an unknown module's record is skipped if, and only if, it holds only zeros and
// empty strings.
func TestBlankModuleRecords(t *testing.T) {
	for parts, blank := range map[string]bool{
		"": true, "\x02\x00": true, "\x01\x00\x05\x00\x03\x00\x00\x00\x00": true,
		"\x02\x01\x02\x00": false, "\x05\x01x": false, "\x04\x00\x00\x00\x00\x00\x00\xf0\x3f": false,
	} {
		file := summed("REDIS0012\xf7" + moduleID + "\x02\x01" + parts + "\x00\x00\x01k\x01v\xff")
		stats, err := Load(bytes.NewReader(file), LoadOptions{}, Discard{})
		if (err == nil && stats.Loaded == 1) != blank {
			t.Errorf("%q: Load = %v, want success = %v", parts, err, blank)
		}
	}
}
