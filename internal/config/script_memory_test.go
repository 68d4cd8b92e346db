package config

import "testing"

func TestLuaMemoryLimitFollowsTheMachine(t *testing.T) {
	const mb = 1 << 20
	for total, want := range map[int64]int64{0: 256, 128: 64, 512: 256, 1024: 256, 16384: 4096} {
		s := New(Options{WorkDir: "/", Memory: func() int64 { return total * mb }})
		if got := s.Int(LuaMemoryLimit); got != want*mb || !s.IsDefault(LuaMemoryLimit) {
			t.Errorf("with %d MB: the limit is %d bytes, want a default of %d MB", total, got, want)
		}
	}
}
