package acl

import (
	"strconv"
	"sync"
	"testing"
)

func TestLogGroups(t *testing.T) {
	var l Log
	e := Entry{Reason: DeniedKey, Object: "k", User: "u", Client: "first", Updated: 1000}
	l.Add(e, 128)
	e.Client, e.Updated = "second", 1000+groupMillis
	l.Add(e, 128)
	got := l.Latest(10)
	if len(got) != 1 || got[0].Count != 2 || got[0].Client != "second" || got[0].Created != 1000 ||
		got[0].Updated != 1000+groupMillis {
		t.Errorf("the entry is %+v", got)
	}
	for _, change := range []func(e *Entry){
		func(e *Entry) { e.Reason = DeniedCommand }, func(e *Entry) { e.Object = "x" }, func(e *Entry) { e.User = "x" },
		func(e *Entry) { e.Context = InScript }, func(e *Entry) { e.Updated += groupMillis + 1 },
	} {
		other := e
		change(&other)
		n := len(l.Latest(100))
		l.Add(other, 128)
		if len(l.Latest(100)) != n+1 {
			t.Errorf("%+v went into another's entry", other)
		}
	}
	if l.Denied(DeniedKey) != 6 || l.Denied(DeniedCommand) != 1 || l.Denied(DeniedAuth) != 0 {
		t.Error("the counts are wrong")
	}
	l.Reset()
	if len(l.Latest(100)) != 0 || l.Denied(DeniedKey) != 6 {
		t.Error("a reset log is not empty, or has forgotten the counts")
	}
}

// Only the latest ten are looked at for one that is alike; it then becomes the
// latest.
func TestLogLooksBackTen(t *testing.T) {
	var l Log
	for i := range groupEntries + 1 {
		l.Add(Entry{Object: strconv.Itoa(i)}, 128)
	}
	l.Add(Entry{Object: "1"}, 128)
	if got := l.Latest(1)[0]; got.Object != "1" || got.Count != 2 || got.ID != 1 {
		t.Errorf("the latest is %+v", got)
	}
	l.Add(Entry{Object: "0"}, 128)
	if got := l.Latest(1)[0]; got.Count != 1 || got.ID != groupEntries+1 {
		t.Errorf("the latest is %+v", got)
	}
}

func TestLogLimit(t *testing.T) {
	var l Log
	for i := range 20 {
		l.Add(Entry{Object: strconv.Itoa(i)}, 5)
	}
	if got := l.Latest(100); len(got) != 5 || got[0].Object != "19" || got[4].Object != "15" {
		t.Errorf("the ACL log is %+v", got)
	}
	if got := l.Latest(0); len(got) != 0 {
		t.Errorf("none of the ACL log is %+v", got)
	}
	l.Add(Entry{Reason: DeniedAuth}, 0)
	if len(l.Latest(100)) != 0 || l.Denied(DeniedAuth) != 1 {
		t.Error("an ACL log without room keeps something, or does not count")
	}
}

func TestLogTogether(t *testing.T) {
	var l Log
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			for i := range 500 {
				l.Add(Entry{Reason: DeniedKey, Object: strconv.Itoa((g + i) % 15)}, 12)
				if n := len(l.Latest(100)); n > 12 {
					t.Errorf("%d entries", n)
				}
			}
		})
	}
	wg.Wait()
	if l.Denied(DeniedKey) != 2000 {
		t.Errorf("%d were denied", l.Denied(DeniedKey))
	}
}
