package sigrun

import (
	"errors"
	"sync/atomic"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func TestWaitAfterAOFFails(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpWrite, vfs.OpSync} {
		o := Options{Settings: map[string]string{"appendonly": "yes", "appendfsync": "always"}}
		so, err := o.forServer()
		testkit.NoError(t, err)
		cause := errors.New("the disk is broken")
		var broken atomic.Bool
		so.FS = vfs.NewFaulty(so.FS, func(op vfs.Op) vfs.Fault {
			if op.Kind == kind && broken.CompareAndSwap(true, false) {
				return vfs.Fault{Err: cause}
			}
			return vfs.Fault{}
		})
		s, err := start(o, so)
		testkit.NoError(t, err)
		conn, err := s.Dial(t.Context(), "", "")
		testkit.NoError(t, err)
		broken.Store(true)
		if reply, err := testkit.NewClient(t, conn).TryDo("SET", "k", "v"); err == nil {
			t.Errorf("%v: the write got the reply %v", kind, reply)
		}
		if err := s.Wait(); !errors.Is(err, cause) {
			t.Errorf("%v: Wait returned %v", kind, err)
		}
	}
}
