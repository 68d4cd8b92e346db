//go:build !portable

package netio

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/sockets"
	"sigrun/internal/testkit"
)

func TestKeepAliveIsSetOnlyIfItDiffersFromTheInheritedOne(t *testing.T) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	testkit.NoError(t, err)
	defer unix.Close(fd)
	const untouched = 7 * time.Second
	testkit.NoError(t, sockets.SetKeepAlive(fd, untouched))
	s, _, _ := start(t, Options{})
	var options ListenOptions
	options.KeepAlive = time.Minute
	ln, err := s.Listen("tcp4", "127.0.0.1:0", options)
	testkit.NoError(t, err)
	c := &Conn{fd: int32(fd), state: isInheriting, peer: peer{route: &route{ln: ln}}}
	c.loop.Store(s.loops[0])

	for _, step := range []struct{ set, want time.Duration }{
		{time.Minute, untouched}, {time.Hour, time.Hour},
	} {
		testkit.NoError(t, c.Socket().InitKeepAlive(step.set))
		seconds, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
		testkit.NoError(t, err)
		if got := time.Duration(seconds) * time.Second; got != step.want {
			t.Errorf("after setting %v the socket has %v, want %v", step.set, got, step.want)
		}
	}
}
