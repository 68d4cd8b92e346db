package outq

import (
	"bytes"
	"testing"

	"sigrun/internal/sys/bigbuf"
)

// FuzzQueue compares a queue with a slice of bytes, each with the marks before it.
func FuzzQueue(f *testing.F) {
	f.Add([]byte{0, 10, 0, 200, 2, 3, 0, 9, 3, 3, 1, 255})
	f.Fuzz(func(t *testing.T, ops []byte) {
		var (
			q       Queue
			all     []*bigbuf.Shared
			want    []byte
			behind  []int // how many marks each byte of want is behind
			marks   []mark
			before  int // index of the first mark not yet seen as released
			next    byte
			barrier uint64
			p       Passed
		)
		for len(ops) >= 2 {
			op, arg := ops[0]%4, int(ops[1])
			ops = ops[2:]
			switch op {
			case 0: // queue up to 64 KB
				b := make([]byte, arg*arg)
				for i := range b {
					b[i] = next
					next++
					behind = append(behind, len(marks))
				}
				switch {
				case arg%16 == 15:
					q.push(chunk{b: b, held: bigbuf.Share(nil)})
				case arg%16 == 7:
					held := bigbuf.Keep(nil, append(make([]byte, arg), b...))
					all = append(all, held)
					q.Share(held, arg)
				default:
					q.Append(b)
				}
				want = append(want, b...)
			case 1: // send the released bytes
				k := 0
				for len(marks) > before && p.Lets(marks[before].barrier, marks[before].acks) {
					before++
				}
				for k < len(want) && behind[k] <= before {
					k++
				}
				if got := q.Sendable(p); got != k {
					t.Fatalf("%d bytes sendable, want %d", got, k)
				}
				k = min(k, arg*257)
				var sent []byte
				q.Each(k, func(b []byte) bool { sent = append(sent, b...); return true })
				if !bytes.Equal(sent, want[:k]) {
					t.Fatalf("wrong bytes among the first %d", k)
				}
				q.Consume(k)
				want, behind = want[k:], behind[k:]
			case 2:
				barrier += uint64(arg % 8)
				if acks := arg%16 > 8; !p.Lets(barrier, acks) && arg%8 > 0 {
					q.Hold(q.End(), barrier, acks)
					marks = append(marks, mark{barrier: barrier, acks: acks})
				}
			case 3:
				p.All += uint64(arg % 8)
				p.Reads += uint64(arg / 8 % 16)
			}
			if q.n != len(want) {
				t.Fatalf("%d bytes, want %d", q.n, len(want))
			}
		}
		q.Reset()
		if own, shared := q.Size(); own+shared != 0 {
			t.Errorf("Size after Reset = %d, %d, want 0, 0", own, shared)
		}
		for _, s := range all {
			if s.Bytes() != nil {
				t.Error("shared bytes are still held")
			}
		}
	})
}

func TestSizeCountsTheSentFrontOfAnArena(t *testing.T) {
	var (
		q     Queue
		arena bigbuf.Arena
	)
	reply := append(arena.Reset(nil), make([]byte, 4*adoptMin)...)
	defer arena.Close(reply)
	defer q.Reset()
	q.Take(reply, adoptMin, &arena)
	if own, _ := q.Size(); own != len(reply) || q.Len() != 3*adoptMin {
		t.Errorf("Len = %d, own size = %d, want %d, %d", q.Len(), own, 3*adoptMin, len(reply))
	}
}

func TestGapsBetweenSharedStringsAreSmall(t *testing.T) {
	const gaps = 100
	var q Queue
	defer q.Reset()
	for range gaps {
		q.Share(bigbuf.Share([]byte("a string")), 0)
		q.Append([]byte("\r\n$100000\r\n"))
	}
	if own, _ := q.Size(); own != gaps*gapSize {
		t.Errorf("%d gaps take %d bytes, want %d", gaps, own, gaps*gapSize)
	}
}
