package testkit

import (
	"maps"
	"testing"
)

func TestParseInfo(t *testing.T) {
	const text = "# Server\r\nconfig_file:\r\nexecutable:C:\\sigrun\r\n\r\n# Keyspace\r\ndb0:keys=12,avg_ttl=0.5\r\n" +
		"module:name=a\r\nmodule:name=b\r\n"
	want := Info{"config_file": "", "executable": `C:\sigrun`, "db0": "keys=12,avg_ttl=0.5", "module": "name=a"}
	for _, prefix := range []string{"", "txt:"} {
		if got := ParseInfo(prefix + text); !maps.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	db := want.Parts("db0")
	if db.Int(t, "keys") != 12 || db.Float(t, "avg_ttl") != 0.5 || len(want.Parts("db1")) != 0 {
		t.Errorf("db0 has the parts %q, and db1 has %q", db, want.Parts("db1"))
	}
}
