package document

import (
	"bytes"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module"
	"sigrun/internal/module/json/jsoncmd"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/value"
)

// stored returns the key k after a command.
func stored(t *testing.T, line string) value.Object {
	jsonModule := jsoncmd.Module.Start(&module.Env{Config: config.New(config.Options{})})
	r := cmdtest.NewWithRows(t, jsoncmd.Module.Specs, jsonModule.Handlers, hashcmd.Handlers())
	r.Ctx.Settings.Limits = new(value.Limits)
	r.Line(line)
	return r.Object("k")
}

func show(v Value, expand bool) string {
	w := resp.Writer{Proto3: true}
	v.Write(&w, expand)
	return strings.Join(strings.Fields(string(w.Buf)), " ")
}

func TestHash(t *testing.T) {
	o := stored(t, "HSET k n 12 v abcd")
	var s Source
	if s.Open(o, true, 0) || !s.Open(o, false, 0) {
		t.Fatal("a hash must open as a hash, and not as JSON")
	}
	if got := show(s.First(NewPath("n")), false) + show(s.First(NewPath("x")), false); got != "$2 12_" {
		t.Errorf("fields n and x = %q, want %q", got, "$2 12_")
	}
	if _, err := s.Vectors(NewPath("v"), vec.Float32, 2); err == nil {
		t.Error("Vectors accepted four bytes as two float32s")
	}
}

func TestJSON(t *testing.T) {
	var s Source
	s.Open(stored(t, `JSON.SET k $ {"a":[0.5,true,null,{"b":"x"}],"v":[[1,2],"x",[3],[4,"y"],[5,6]]}`), true, 0)
	for path, want := range map[string]string{
		"$.a[*]": "$3 0.5",
		"$.a[1]": "$1 1",
		"$.a[2]": "_",
		"$.a[3]": `$9 {"b":"x"}`,
		"$.none": "_",
	} {
		if got := show(s.First(NewPath(path)), false); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
	if got := show(s.All(NewPath("$.a[*]")), true); got != "*4 ,0.5 :1 _ %1 $1 b $1 x" {
		t.Errorf("all matches = %q, want %q", got, "*4 ,0.5 :1 _ %1 $1 b $1 x")
	}

	if got, err := s.Vectors(NewPath("$.v[0,4]"), vec.Uint8, 2); err != nil || !bytes.Equal(got, []byte{1, 2, 5, 6}) {
		t.Errorf("two vectors = %v, error %v, want [1 2 5 6]", got, err)
	}
	for _, path := range []string{"$.v[1]", "$.v[2]", "$.v[3]", "$.v[*]"} {
		if got, err := s.Vectors(NewPath(path), vec.Uint8, 2); err == nil {
			t.Errorf("Vectors(%s) = %v, want an error", path, got)
		}
	}
}
