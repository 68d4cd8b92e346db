package sim

import (
	"bytes"
	"io"
	"testing"
	"time"
)

// pair is a connection between two hosts, and all that its far end has read.
type pair struct {
	near *Conn
	got  []byte
	err  error
}

func connect(w *World) *pair {
	p, a, b := &pair{}, NewHost(w, "a"), NewHost(w, "b")
	a.Start(func(*Conn) {})
	b.Start(func(c *Conn) { c.Ready = func() { p.got, p.err = c.Read(p.got) } })
	a.Dial(b, func(c *Conn) { p.near = c })
	w.Advance(time.Second)
	return p
}

func TestConnectionsKeepOrder(t *testing.T) {
	const expected Invariant = "the fault has its effect"
	sent := bytes.Repeat([]byte("0123456789a"), Window)
	for _, c := range []struct {
		name   string
		fault  func(c *Conn)
		delays bool
		end    error
	}{
		{"none", func(*Conn) {}, false, io.EOF},
		{"slow", func(c *Conn) { c.Slow(time.Minute) }, true, io.EOF},
		{"frozen", func(c *Conn) { c.Freeze(time.Minute) }, true, io.EOF},
		{"partition", func(c *Conn) { c.Other().Host().Partition(c.Host(), time.Minute) }, true, io.EOF},
		{"paused reader", func(c *Conn) { c.Other().Host().Pause(time.Minute) }, true, io.EOF},
		{"cut", (*Conn).Cut, false, ErrReset},
		{"power cut", func(c *Conn) { c.Host().CutPower() }, true, ErrReset},
	} {
		v := Run(1, nil, func(w *World) {
			p := connect(w)
			p.near.Write(sent)
			c.fault(p.near)
			p.near.Close()
			w.Advance(2 * time.Second)
			if (p.err == nil) != c.delays {
				w.Failf(expected, "error %v", p.err)
			}
			w.Advance(time.Hour)
			if p.err != c.end || bytes.Equal(p.got, sent) != (c.end == io.EOF) {
				w.Failf(expected, "%d bytes, error %v", len(p.got), p.err)
			}
		})
		if v != nil {
			t.Errorf("%s: %v", c.name, v)
		}
	}
}

func TestTimersDieWithTheirProcess(t *testing.T) {
	v := Run(1, nil, func(w *World) {
		h := connect(w).near.Host()
		h.After(time.Second, func() { t.Error("a timer of the old process ran") })
		h.Kill()
		h.Start(func(*Conn) {})
		h.After(2*time.Second, func() { panic("a timer of the new process") })
		w.Advance(time.Hour)
	})
	if v == nil || v.Invariant != NoPanic || v.At != 3*time.Second {
		t.Errorf("the run ended with %v, want a NoPanic violation at 3s", v)
	}
}

func TestDiskFillsAndLosesTails(t *testing.T) {
	left := map[string]bool{}
	for seed := range uint64(30) {
		Run(seed, nil, func(w *World) {
			h := NewHost(w, "a")
			h.Disk.Append("f", []byte("ab"))
			h.Disk.Sync("f")
			h.Disk.Fill(2)
			h.Disk.Replace("f", []byte("too long"))
			h.Disk.Append("f", []byte("cdef"))
			h.CutPower()
			left[string(h.Disk.Read("f"))] = true
		})
	}
	if len(left) != 3 || !left["ab"] || !left["abc"] || !left["abcd"] {
		t.Errorf("power cuts left %v, want ab, abc and abcd", left)
	}
}
