package stdlib

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/script/lua"
)

// observe shows what a script can see of the layout of a table, also after it has grown.
func observe(tb *lua.Table) string {
	var b strings.Builder
	for _, more := range []int{8, 70, 3} {
		fmt.Fprintln(&b, tb.Len())
		for k, v, _ := tb.Next(lua.Nil); !k.IsNil(); k, v, _ = tb.Next(k) {
			fmt.Fprintf(&b, "%v=%v ", k, v)
		}
		tb.SetInt(more, lua.Bool(true))
	}
	return b.String()
}

// TestBuilderLayout compares the builder's tables with ones that got their entries one by one.
func TestBuilderLayout(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOfN(rapid.IntRange(0, 99), 80, 80).Draw(t, "keys")
		var got, want []*lua.Table
		_, err := lua.New().Run(lua.NewNative(func(th *lua.Thread, _ []lua.Value) []lua.Value {
			b := newBuilder(th, rapid.SampledFrom([]int{shortDocument + 1, 0}).Draw(t, "size"))
			for round := range 12 {
				var array, object draft
				plainArray, plainObject := lua.NewTable(0, 0), lua.NewTable(0, 0)
				values := make([]lua.Value, rapid.SampledFrom([]int{5, 0, 1, 32, 33, 64, 65, 80}).Draw(t, "entries"))
				hole := 100 - rapid.IntRange(0, 100).Draw(t, "hole")
				for i := range values {
					if i != hole {
						values[i] = lua.Number(float64(100*round + i))
					}
					b.append(&array, values[i])
					plainArray.SetInt(i+1, values[i])
				}
				got = append(got, b.array(&array).Table())
				for i, v := range values {
					k := b.key(fmt.Sprint("k", keys[i]+i*(round%2)))
					if keys[i] > 96 {
						k = lua.Number(float64(keys[i] - 96))
					}
					b.set(&object, k, v)
					plainObject.Set(k, v)
				}
				got, want = append(got, b.object(&object).Table()), append(want, plainArray, plainObject)
			}
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		for i := range want {
			if got, want := observe(got[i]), observe(want[i]); got != want {
				t.Fatalf("table %d:\ngot  %s\nwant %s", i, got, want)
			}
		}
	})
}

func TestPlainText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := string(rapid.SliceOf(rapid.SampledFrom([]byte("aaaaaaaa!#[]\x00\xa2\xdc\xff\"\\"))).Draw(t, "text"))
		if got, want := plainText(s), strings.IndexAny(s+`"`, `"\`); got != want {
			t.Fatalf("%q begins with %d plain bytes, not %d", s, want, got)
		}
	})
}

// TestDecodeAllocations: each further record of a document takes a table and its nodes, and nothing for its keys.
func TestDecodeAllocations(t *testing.T) {
	const records = 1000
	st := lua.New()
	Open(st, nil)
	decode := st.Globals().GetString("cjson").Table().GetString("decode")
	doc := lua.String("[" + strings.Repeat(`{"id":1,"score":2.5,"on":true,"x":-1,"y":null},`, records) + "0]")
	allocs := testing.AllocsPerRun(5, func() {
		if _, err := st.Run(decode, doc); err != nil {
			t.Fatal(err)
		}
	})
	if allocs > 2.1*records {
		t.Errorf("%v allocations for %d records, want at most 2.1 per record", allocs, records)
	}
}
