//go:build linux && !portable

package netio

import "testing"

// TestDeafPeer: who asks for answers, and reads none of them, makes no buffer grow.
func TestDeafPeer(t *testing.T) {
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
