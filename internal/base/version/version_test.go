package version

import "testing"

// The values are those of the peer's HELLO, with and without extended-redis-compatibility.
func TestOf(t *testing.T) {
	for asRedis, want := range map[bool]string{false: "valkey 9.1.2", true: "redis 7.2.4"} {
		if name, version := Of(asRedis); name+" "+version != want {
			t.Errorf("Of(%t) = %s %s, want %s", asRedis, name, version, want)
		}
	}
}
