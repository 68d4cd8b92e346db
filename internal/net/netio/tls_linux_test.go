//go:build linux && !portable

package netio

import "testing"

// TestPeerThatNeverReads checks that no buffer grows for a peer that asks for answers but reads none.
func TestPeerThatNeverReads(t *testing.T) {
	var p bufPool
	s := secure{owned: true, out: append(p.get(recordsMost+answersRoom), make([]byte, recordsMost)...)}
	room := cap(s.out)
	answer, n := make([]byte, 30), 0
	for err := error(nil); err == nil && n < 1<<20; n++ {
		_, err = s.Write(answer)
	}
	if n < answersRoom/len(answer) || cap(s.out) != room {
		t.Errorf("%d answers, capacity %d, was %d", n, cap(s.out), room)
	}
}
