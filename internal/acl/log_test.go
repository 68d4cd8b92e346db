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
		t.Errorf("got %+v, want one entry with Count 2, updated by the second client", got)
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
			t.Errorf("%+v was merged, want a new entry", other)
		}
	}
	if l.Denied(DeniedKey) != 6 || l.Denied(DeniedCommand) != 1 || l.Denied(DeniedAuth) != 0 {
		t.Error("wrong denial counts, want 6 for keys, 1 for commands and 0 for auth")
	}
	l.Reset()
	if len(l.Latest(100)) != 0 || l.Denied(DeniedKey) != 6 {
		t.Error("a reset log is not empty, or has forgotten the counts")
	}
}

// A denial is merged only into one of the latest ten entries, which then becomes the newest.
func TestLogLooksBackTen(t *testing.T) {
	var l Log
	for i := range groupEntries + 1 {
		l.Add(Entry{Object: strconv.Itoa(i)}, 128)
	}
	l.Add(Entry{Object: "1"}, 128)
	if got := l.Latest(1)[0]; got.Object != "1" || got.Count != 2 || got.ID != 1 {
		t.Errorf("newest entry = %+v, want Object 1, Count 2, ID 1", got)
	}
	l.Add(Entry{Object: "0"}, 128)
	if got := l.Latest(1)[0]; got.Count != 1 || got.ID != groupEntries+1 {
		t.Errorf("newest entry = %+v, want Count 1, ID %d", got, groupEntries+1)
	}
}

func TestLogLimit(t *testing.T) {
	var l Log
	for i := range 20 {
		l.Add(Entry{Object: strconv.Itoa(i)}, 5)
	}
	if got := l.Latest(100); len(got) != 5 || got[0].Object != "19" || got[4].Object != "15" {
		t.Errorf("Latest = %+v, want the objects 19 down to 15", got)
	}
	if got := l.Latest(0); len(got) != 0 {
		t.Errorf("Latest(0) = %+v, want none", got)
	}
	l.Add(Entry{Reason: DeniedAuth}, 0)
	if len(l.Latest(100)) != 0 || l.Denied(DeniedAuth) != 1 {
		t.Error("Add with limit 0 kept an entry, or did not count the denial")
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
					t.Errorf("got %d entries, want at most 12", n)
				}
			}
		})
	}
	wg.Wait()
	if l.Denied(DeniedKey) != 2000 {
		t.Errorf("Denied = %d, want 2000", l.Denied(DeniedKey))
	}
}
