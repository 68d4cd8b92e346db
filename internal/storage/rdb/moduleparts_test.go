package rdb

import (
	"bytes"
	"testing"
)

func allParts(w ModuleWriter) []byte {
	w.Uint(1 << 40)
	w.Int(-5)
	w.Buf = append(w.Buf, moduleFloat, 1, 0, 0, 0) // only the modules of other servers write floats
	w.Double(-2.25)
	w.String([]byte("12"))
	w.CString([]byte("name"))
	return w.End()
}

func readsAllParts(m *ModuleReader) bool {
	return m.Uint() == 1<<40 && m.Int() == -5 && readPart(m, moduleFloat, (*Reader).Uint32) == 1 &&
		m.Double() == -2.25 && string(m.String()) == "12" && string(m.CString()) == "name" && m.End() == nil
}

func TestModuleParts(t *testing.T) {
	body := allParts(BeginModule(nil, NewModuleID("ReJSON-RL", 3), nil))
	if !bytes.HasPrefix(body, []byte(moduleID)) || !readsAllParts(ReadModule(NewBytesReader(body))) {
		t.Fatalf("%q does not read back", body)
	}
	for n := range len(body) {
		if m := ReadModule(NewBytesReader(body[:n])); readsAllParts(m) || m.Err() == nil {
			t.Errorf("a value truncated to %d bytes was accepted", n)
		}
	}
	if m := ReadModule(NewBytesReader(body)); m.Double() != 0 || m.Err() == nil {
		t.Error("Double accepted an integer part")
	}
	old, err := DowngradeDump(AppendDump(nil, TypeModule2, body), VersionRedis70, nil)
	if err != nil || !bytes.Equal(old[1:len(old)-dumpFooterLen], body) {
		t.Errorf("DowngradeDump = %q, %v, want the body %q", old, err, body)
	}
}

type auxSink struct {
	Discard
	read bool
}

func (s *auxSink) ModuleAux(m *ModuleReader, when ModuleWhen) error {
	s.read = when == AfterKeys && readsAllParts(m)
	return m.Err()
}

func init() {
	RegisterModule("test-type", 2)
	RegisterModuleAux("test-type", 2)
}

func TestRegisteredModules(t *testing.T) {
	for version, known := range map[int]bool{1: true, 2: true, 3: false} {
		id, sink := NewModuleID("test-type", version), &auxSink{}
		body := allParts(BeginModule([]byte(v80+"\x07\x01k"), id, nil))
		body = allParts(BeginModuleAux(body, id, AfterKeys, nil))
		stats, err := Load(bytes.NewReader(summed(string(body)+"\xff")), LoadOptions{}, sink)
		if (err == nil) != known || (stats.Loaded == 1) != known || sink.read != known {
			t.Errorf("version %d: Load = %+v, %v, want loaded = %v", version, stats, err, known)
		}
	}
}
