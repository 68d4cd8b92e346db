package expr

import (
	"math"
	"reflect"
	"testing"
)

func TestEncode(t *testing.T) {
	v := List([]Value{
		{}, Null(), Number(math.Inf(-1)), String("\x00\xff"),
		Number(1).WithJSON("[1,2]"), Map([]Value{String("k"), String("")}),
	})
	text := string(v.Encode(nil))
	if got, rest, ok := Decode(text + "rest"); !ok || rest != "rest" || !reflect.DeepEqual(got, v) {
		t.Errorf("Decode = %v, %q, %t, want %v, %q, true", got, rest, ok, v, "rest")
	}
	for i := range len(text) {
		if _, _, ok := Decode(text[:i]); ok {
			t.Errorf("accepted the first %d bytes", i)
		}
		for b := range 256 {
			Decode(text[:i] + string([]byte{byte(b)}) + text[i+1:]) // must not panic
		}
	}
}
