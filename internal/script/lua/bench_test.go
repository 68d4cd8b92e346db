package lua_test

import (
	"testing"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/testkit"
)

// BenchmarkLoop runs a statement 10,000 times in each operation.
func BenchmarkLoop(b *testing.B) {
	for _, c := range []struct{ name, body string }{
		{"sum", "n = n + i"},
		{"modulo", "n = n + i % 7"},
		{"hash", "n = (n * 31 + i) % 1000003"},
		{"products", "local x = i / 2 n = x * x + i * 3 - 1"},
		{"branch", "if i % 2 == 0 then n = n + 1 elseif i * 2 > n then n = n - 1 end"},
		{"array", "n = n + t[i % 3 + 1] * 2"},
		{"fields", "t.x = t.y + math.pi"},
		{"calls", "n = math.max(0, math.floor(i / 3) - 1)"},
	} {
		b.Run(c.name, func(b *testing.B) {
			chunk, err := lua.Compile("local n, t = 0, {1, 2, 3, y = 1} for i = 1, 10000 do "+c.body+" end", "script")
			testkit.NoError(b, err)
			st, fn := lua.New(), chunk.Function()
			stdlib.Open(st, nil)
			for b.Loop() {
				if _, err := st.Run(fn); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
