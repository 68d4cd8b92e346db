package backup

import (
	"testing"
	"time"

	"sigrun/internal/tools/backup/archive"
)

func TestArchiveMayEndEarlyOnlyIfItsShardWasDown(t *testing.T) {
	at := func(d time.Duration) int64 { return d.Milliseconds() }
	for _, c := range []struct {
		end, downSince time.Duration
		isComplete     bool
	}{
		{end: time.Hour - 10*time.Second, isComplete: true},
		{end: time.Minute},
		{end: time.Minute, downSince: time.Minute + 3*time.Second, isComplete: true},
		{end: time.Minute, downSince: 30 * time.Minute},
	} {
		home := &archive.ShardState{DownSince: map[int]int64{2: at(c.downSince)}}
		home.Owner, home.Time = 1, at(time.Hour)
		p := plan{states: []*archive.ShardState{home}, parts: []*archive.Part{&home.Part, {Owner: 2, Time: at(c.end)}}}
		p.history.streams = []*archive.Stream{{Segments: []*archive.Segment{{Last: home.Time}}}}
		if err := p.checkEnds(); (err == nil) != c.isComplete {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
