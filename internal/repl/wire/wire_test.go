package wire

import (
	"slices"
	"testing"
)

func FuzzTexts(f *testing.F) {
	f.Add("10.0.0.1,26379,id,7,main,0:0::1,6379,5")
	f.Add("role:slave\r\nslave0:ip=a,port=1\r\ndb0:keys=1")
	f.Fuzz(func(t *testing.T, text string) {
		ParseInfo(text)
		if h, ok := ParseHello(text); ok {
			if again, ok := ParseHello(h.String()); !ok || again != h {
				t.Errorf("round trip = %v, want %v", again, h)
			}
		}
	})
}

func TestListsInInfo(t *testing.T) {
	i := ParseInfo("slave0:ip=::1,port=1,state=online,lag=0\r\n" +
		"slave1:10.0.0.2,2,wait_bgsave\r\nslave2:ip=10.0.0.3,port=0\r\n" +
		"slave_read_only:1\r\ndb0:keys=2,expires=1\r\ndb12:keys=3\r\n")
	want := []Listed{{Addr{"::1", 1}, true}, {Addr{"10.0.0.2", 2}, false}}
	if !slices.Equal(i.Replicas, want) || i.Keys != 5 {
		t.Errorf("got %+v, want replicas %v and 5 keys", i, want)
	}
}
