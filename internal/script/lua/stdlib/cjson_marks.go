package stdlib

import "sigrun/internal/script/lua"

// Lua cannot tell an empty array from an empty object. The cjson of newer Redis therefore encodes a table as an array
// if its metatable has a mark, and can mark the arrays that it decodes.

// markSetting names the cjson function that turns on the marking of decoded arrays.
const markSetting = "decode_array_with_array_mt"

// arrayMark is the metatable field that marks a table as a JSON array.
var arrayMark = lua.Constant("__is_cjson_array")

// SetArrayMarks chooses between the cjson of Redis, which knows marked arrays, and that of Valkey. A change puts a new
// cjson with the default settings into the globals of st.
func SetArrayMarks(st *lua.State, on bool) {
	old := st.Globals().GetString("cjson").Table()
	if wasOn := !old.GetString(markSetting).IsNil(); on != wasOn {
		openCJSON(st, on).SetReadonly(old.Readonly())
	}
}

func (c *jsonConfig) setMarkDecoded(t *lua.Thread, args []lua.Value) []lua.Value {
	return setBool(t, args, 0, &c.markDecoded)
}

func markAsArray(t *lua.Thread, tb *lua.Table) {
	meta := t.NewTable(0, 1)
	meta.Set(arrayMark, lua.Bool(true))
	meta.SetReadonly(true)
	tb.SetMeta(meta)
}

// isMarkedAsArray also finds a mark that the metatable inherits from other tables. It calls no __index function,
// because the encoder must not call into Lua.
func isMarkedAsArray(tb *lua.Table) bool {
	const maxAncestors = 100 // as for any __index; they may form a cycle
	class := tb.Meta()
	for i := 0; class != nil && i < maxAncestors; i++ {
		if mark := class.Get(arrayMark); !mark.IsNil() || class.Meta() == nil {
			return mark.Truth()
		}
		class = class.Meta().GetString("__index").Table()
	}
	return false
}
