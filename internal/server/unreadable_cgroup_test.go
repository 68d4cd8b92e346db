package server

import (
	"testing"

	"sigrun/internal/sys/cgroup"
	"sigrun/internal/sys/vfs"
)

func TestUnreadableCgroupKeepsTheLimit(t *testing.T) {
	var s core
	want := container{size: 64 << 20, limited: true, statFile: "memory.stat"}
	s.container.Store(&want)
	if got := s.currentContainer(&cgroup.MemoryReader{FS: vfs.NewMem()}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
