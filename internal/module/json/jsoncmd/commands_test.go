package jsoncmd_test

import (
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/module/json/jsoncmd"
)

// test/compat/modules compares replies, events and effects with RedisJSON.

func newRig(t testing.TB, maxSize int64) *cmdtest.Rig {
	return cmdtest.NewWithRows(t, jsoncmd.Module.Specs, jsoncmd.Handlers(func() int64 { return maxSize }))
}

const user = `{"id":12345,"name":"Alice","active":true,"score":98.5,"tags":["a","b"],"address":{"city":"Lisbon"}}`

func TestAllocs(t *testing.T) {
	r := newRig(t, 0)
	r.Do("json.set", "large", "$", "["+strings.Repeat(user+",", 1000)+"0]")
	cmdtest.Allocs(t, r, "json.set k $ '"+user+"'", "json.get k", "json.get k $.address.city", "json.get k $..city", "json.mget k k name",
		`json.set k $.name '"Bob"'`, "json.numincrby k $.id 1", "json.toggle k active", "json.arrappend k $.tags 1", "json.arrpop k $.tags",
		"json.type k $.*", "json.get k $[?(@>1)]", "json.objkeys k", "json.get large $[500].name", "json.arrappend large $[500].tags 1", "json.del large $[3]")
}

func nested(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

func TestErrorsChangeNothing(t *testing.T) {
	const doc = `{"a":[1,9223372036854775807],"b":[],"s":"x"}`
	long := `"` + strings.Repeat("x", 2000) + `"`
	r := newRig(t, 1000)
	r.Do("json.set", "k", "$", doc)
	for line, want := range map[string]string{
		"json.numincrby k $.a[*] 1": "overflow", "json.nummultby k $.a[*] -2": "overflow", "json.numpowby k $.a[*] 2": "overflow",
		"json.nummultby k $.a[*] 1e300": "not a number", "json.arrinsert k $.* 1 0": "out of bounds", "json.mset k s 1 none a 1": "at the root",
		"json.set k $ " + long: "max-document-size", "json.set k s " + long: "max-document-size", "json.set k new " + long: "max-document-size",
		"json.strappend k s " + long: "max-document-size", "json.arrappend k a " + long: "max-document-size",
		"json.set k s " + nested(127): "recursion", "json.merge k new " + nested(127): "recursion", "json.arrappend k b " + nested(126): "recursion",
	} {
		if got := r.Line(line); !strings.Contains(got, want) || len(r.Effects())+len(r.Events()) > 0 {
			t.Errorf("%.40s: got %s, effects %.40q, events %q", line, got, r.Effects(), r.Events())
		}
		if got := r.Ask(t, "json.get", "k").Text; got != doc {
			t.Fatalf("%.40s left %.80s", line, got)
		}
	}
}

func TestKeysShareTheLimitOfAReply(t *testing.T) {
	r := newRig(t, 0)
	r.Do("json.set", "k", "$", "["+user+"]")
	r.Ctx.Settings.MaxBulk = 2000
	repeating := "$[0" + strings.Repeat(",0", 19) + "]"
	for args, refused := range map[string]bool{"k " + repeating: false, "k k k k " + repeating: true, strings.Repeat("k ", 50) + "$": false} {
		if got := r.Line("json.mget " + args); strings.Contains(got, "proto-max-bulk-len") != refused {
			t.Errorf("%s: %.80s", args, got)
		}
	}
}
