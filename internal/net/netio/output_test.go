package netio

import (
	"slices"
	"testing"
)

func TestStack(t *testing.T) {
	var s stack
	if s.take() != nil {
		t.Error("take returned an entry from an empty stack")
	}
	for i := range 3 {
		if taken, first := s.push(&inboxEntry{msg: i}); !taken || first != (i == 0) {
			t.Errorf("push %d = %v, %v, want true, %v", i, taken, first, i == 0)
		}
	}
	i := 0
	for n := s.take(); n != nil; n = n.recycle() {
		if n.msg != i {
			t.Errorf("message = %v, want %d", n.msg, i)
		}
		i++
	}
	_, _ = s.push(&inboxEntry{msg: "last"})
	if n := s.shut(); n == nil || n.msg != "last" || n.next != nil {
		t.Error("shut did not return exactly the remaining entry")
	}
	if taken, _ := s.push(&inboxEntry{}); taken || s.take() != nil || s.shut() != nil {
		t.Error("the stack accepted or returned an entry after shut")
	}
}

// FuzzCarry feeds a connection's input in pieces and consumes it in others.
func FuzzCarry(f *testing.F) {
	f.Add([]byte{1, 0, 200, 3, 255, 255, 7, 9}, uint16(0))
	f.Add([]byte{9, 9, 9, 9, 9, 9, 0, 0, 0, 40}, uint16(30000))
	f.Fuzz(func(t *testing.T, pieces []byte, want uint16) {
		l := &Loop{}
		c := &Conn{want: int(want)}
		var fed, eaten, have int
		for i, p := range pieces {
			b := make([]byte, int(p)*int(p)*(1+i%3*8))
			for j := range b {
				b[j] = byte(fed)
				fed++
			}
			copy(l.reserve(c, len(b)), b)
			c.received(len(b))
			have += len(b)
			if !c.offer() {
				if have >= c.want && have > 0 {
					t.Fatalf("%d bytes, want %d: not offered", have, c.want)
				}
				continue
			}
			if len(c.In) != have {
				t.Fatalf("len(In) = %d, want %d", len(c.In), have)
			}
			eat := min(have, int(p)*17)
			for _, x := range c.In[:eat] {
				if x != byte(eaten) {
					t.Fatalf("byte %d = %d, want %d", eaten, x, byte(eaten))
				}
				eaten++
			}
			c.Discard(eat)
			have -= eat
			if p%5 == 0 {
				c.Want(int(p) << (p % 16))
			}
			l.keep(c)
			if c.InputBytes() != have {
				t.Fatalf("InputBytes = %d, want %d", c.InputBytes(), have)
			}
		}
		if c.carry != nil {
			l.dropCarry(c)
		}
	})
}

// TestSendFirst checks that a connection whose first output comes from SendFirst is written first.
func TestSendFirst(t *testing.T) {
	a, b, c, d := &Conn{ID: 1}, &Conn{ID: 2}, &Conn{ID: 3}, &Conn{ID: 4}
	l := &Loop{}
	l.touch(a)
	l.touch(b)
	l.SendFirst(func() {
		l.touch(c)
		l.touch(a)
		l.touch(d)
	})
	if want := []*Conn{c, d, a, b}; !slices.Equal(l.dirty, want) {
		t.Errorf("the order is %v, want %v", l.dirty, want)
	}
}
