package script

import (
	"bytes"
	"testing"

	"sigrun/internal/net/resp"
	"sigrun/internal/script/lua"
	"sigrun/internal/telemetry/stats"
)

func TestReplyDepthIsLimited(t *testing.T) {
	one := lua.Number(1)
	table := func(k, v lua.Value) lua.Value {
		tb := lua.NewTable(0, 1)
		tb.Set(k, v)
		return tb.Value()
	}
	for name, wrap := range map[string]func(lua.Value) lua.Value{
		"array":     func(v lua.Value) lua.Value { return table(one, v) },
		"map value": func(v lua.Value) lua.Value { return table(lua.String("map"), table(one, v)) },
		"map key":   func(v lua.Value) lua.Value { return table(lua.String("map"), table(v, one)) },
		"set":       func(v lua.Value) lua.Value { return table(lua.String("set"), table(v, one)) },
	} {
		for depth, want := range map[int]bool{2: false, 11: true} {
			v := one
			for range depth {
				v = wrap(v)
			}
			r := replier{w: new(resp.Writer), errors: new(stats.Errors)}
			r.value(v, maxReplySlots-10)
			if refused := bytes.Contains(r.w.Buf, []byte("-ERR reached lua stack limit")); refused != want {
				t.Errorf("%s, %d deep with 10 slots left: got %q, want refused = %t", name, depth, r.w.Buf, want)
			}
		}
	}
}
