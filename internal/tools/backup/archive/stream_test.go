package archive

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/replstream"
)

var idA, idB = strings.Repeat("a", 40), strings.Repeat("b", 40)

// commands encodes commands that semicolons separate.
func commands(text string) (encoded []byte) {
	for line := range strings.SplitSeq(text, ";") {
		encoded = resp.AppendCommand(encoded, strings.Fields(line)...)
	}
	return encoded
}

// recorder writes a stream as an archiver does.
type recorder struct {
	*testing.T
	store  Store
	stream *Stream
	at     replstream.Position
	keys   int64 // key count for the next base backup
}

func newRecorder(t *testing.T) *recorder {
	s := onDisk(t.TempDir())
	return &recorder{t, s, NewStream(s, "main", 1, time.Now()), replstream.Position{ID: idA, Offset: 100}, 1}
}

// add stores a segment that continues the stream as the history id.
func (r *recorder) add(id, text string) {
	content := commands(text)
	s := &Segment{Start: r.at, Previous: r.at.ID}
	s.Start.ID = id
	s.End = replstream.Position{ID: id, Offset: r.at.Offset + int64(len(content))}
	var err error
	r.at, err = s.Scan(content, func(e *replstream.Entry) error {
		if s.First == 0 {
			s.First = e.Time
		}
		s.Last = max(s.Last, e.Time)
		return nil
	})
	s.End = r.at
	testkit.NoError(r, errors.Join(err, r.stream.Put(r.Context(), s, s.Encode(content))))
}

// base stores a backup at the position after these commands.
func (r *recorder) base(text string) *Backup {
	b, err := Begin(r.Context(), r.store, "main", time.Now())
	testkit.NoError(r, errors.Join(err, write(r.T, b, r.keys)))
	b.Shards[0].Position = r.at
	if text != "" {
		b.Shards[0].Position.Offset += int64(len(commands(text)))
	}
	testkit.NoError(r, b.Commit(r.Context(), io.Discard))
	return b
}

func (r *recorder) periods() []Period {
	streams, err := ListStreams(r.Context(), r.store, "main")
	testkit.NoError(r, err)
	return Periods(good(r.T, r.store), streams)
}

// expect checks the database and the key of each effect in a period.
func (r *recorder) expect(p Period, want string) {
	r.Helper()
	var got []string
	err := p.Replay(r.Context(), func(e *replstream.Entry) error {
		if e.IsEffect {
			got = append(got, strconv.Itoa(e.DB)+string(e.Args[1]))
		}
		return nil
	}, func(*Segment) error { return nil })
	if err != nil || strings.Join(got, " ") != want {
		r.Fatalf("want %q, got %q and %v", want, got, err)
	}
}

func TestPeriodFollowsOnlyItsOwnHistory(t *testing.T) {
	r := newRecorder(t)
	r.base("SELECT 2;DEL a")
	r.add(idA, "SELECT 2;DEL a;DEL b")
	fork := r.at
	r.base("DEL x") // the old primary had this write, and the new one lacks it
	r.add(idB, "DEL c;REPLCONF GETACK *;MULTI;SELECT 3;DEL d;EXEC")
	r.base("")
	r.add(idB, "DEL e")

	// After a gap, another history has the same offsets.
	r.stream, r.at = NewStream(r.store, "main", 1, time.Now()), fork
	r.at.ID = strings.Repeat("c", 40)
	r.add(r.at.ID, "DEL y;DEL y;DEL y;DEL y;DEL y;DEL y;DEL y;DEL y;DEL y;DEL y")
	periods := r.periods()
	if len(periods) != 2 {
		t.Fatalf("got %d periods, want 2", len(periods))
	}
	r.expect(periods[0], "2b 2c 3d 3e")
	r.expect(periods[1], "3e")
}

func TestSegmentsOfTwoArchiversOverlap(t *testing.T) {
	r := newRecorder(t)
	r.base("")
	second := *r
	r.add(idA, "DEL a;DEL b")
	second.add(idA, "DEL a")
	second.add(idA, "DEL b;DEL c")
	r.add(idA, "DEL c;DEL d")
	r.expect(r.periods()[0], "0a 0b 0c 0d")

	// Only one of the two archivers received the old primary's last write.
	second.add(idB, "DEL x;DEL y")
	r.expect(r.periods()[0], "0a 0b 0c 0d")
}

func TestPeriodEndsAtATimeOrAPosition(t *testing.T) {
	r := newRecorder(t)
	r.base("PING 10;DEL a")
	r.add(idA, "PING 10;DEL a;PING 20;DEL b;PING 30;DEL c")
	r.add(idA, "DEL d")
	transaction := r.at
	r.add(idA, "MULTI;DEL e;DEL f;EXEC;PING 40;DEL g")
	p := r.periods()[0]
	for time, want := range map[int64]string{
		10: "refused", 20: "refused", 21: "", 30: "", 31: "0b", 40: "0b", 41: "refused",
	} {
		part, ok, err := p.Until(t.Context(), time)
		if err != nil || ok == (want == "refused") {
			t.Fatalf("Until(%d): ok = %v, error %v, want ok = %v", time, ok, err, want != "refused")
		}
		if ok {
			r.expect(part, want)
		}
	}

	part, _ := p.Before(transaction)
	r.expect(part, "0b 0c 0d")
	transaction.Offset += int64(len(commands("MULTI;DEL e")))
	part, _ = p.Before(transaction)
	err := part.Replay(t.Context(), func(*replstream.Entry) error { return nil }, func(*Segment) error { return nil })
	if err != ErrNoBoundary {
		t.Fatalf("Replay to a position within a transaction = %v, want ErrNoBoundary", err)
	}
}

func TestSegmentsStayWithTheirBases(t *testing.T) {
	r := newRecorder(t)
	r.base("")
	r.add(idA, "DEL a")
	r.add(idA, "DEL b")
	r.base("DEL c")
	r.add(idA, "DEL c;DEL d")
	r.add(idB, "DEL e")
	newest := r.base("DEL f") // the segment for this base is not stored yet
	if p := prune(t, newest, 3); p.Segments != 0 {
		t.Fatalf("removed %d segments, want 0", p.Segments)
	}
	if p := prune(t, newest, 2); p.Segments != 2 {
		t.Fatalf("removed %d segments, want 2", p.Segments)
	}
	r.add(idB, "DEL f;DEL g")
	r.expect(r.periods()[0], "0d 0e 0f 0g")
	prune(t, newest, 1)
	r.expect(r.periods()[0], "0g")
}

func TestOnlyALossSparesABackupAndItsStream(t *testing.T) {
	for _, serverIsLost := range []bool{false, true} {
		r := newRecorder(t)
		r.keys = 1000
		full := r.base("")
		r.add(idA, "DEL a")
		r.add(idA, "DEL b")
		if serverIsLost {
			r.stream, r.at = NewStream(r.store, "main", 1, time.Now()), replstream.Position{ID: idB}
		}
		r.keys = 10
		newest := r.base("DEL c")
		r.add(r.at.ID, "DEL c;DEL d")

		p := prune(t, newest, 1)
		if serverIsLost {
			want(t, p.Spared, full)
			r.expect(r.periods()[0], "0a 0b")
		} else if p.Segments != 2 || len(p.Removed) != 1 {
			t.Errorf("got %+v after the queue was worked off, want 2 segments and a backup removed", p)
		}
	}
}

func TestBasesOfSingleShardsDoNotCountTowardKeep(t *testing.T) {
	s, now := folderIn(vfs.NewMem()), time.Now()
	var all []*Backup
	for i, isPartial := range []bool{false, true, false, true, true, false} {
		b, err := Begin(t.Context(), s, "main", now.Add(time.Duration(i)*time.Hour))
		testkit.NoError(t, errors.Join(err, write(t, b, 1)))
		if isPartial {
			b.Shards = b.Shards[:1]
			b.Shards[0].Slots = [][2]int{{0, 99}}
		}
		testkit.NoError(t, b.Commit(t.Context(), io.Discard))
		all = append(all, b)
	}
	want(t, prune(t, all[5], 2).Removed, all[0], all[1])
}

func TestEncryptedSegmentTellsItsEndWithoutAKey(t *testing.T) {
	//lint:ignore SA1019 existing backups have keys of this kind
	key, err := age.GenerateX25519Identity()
	testkit.NoError(t, err)
	r := newRecorder(t)
	testkit.NoError(t, r.stream.store.AddRecipients(vfs.NewMem(), key.Recipient().String()))
	r.base("")
	r.add(idA, "SELECT 7;DEL a")

	segment := r.periods()[0].Segments[0]
	if end, err := segment.ReadEnd(t.Context()); err != nil || end != r.at {
		t.Errorf("got the end %#v and %v, want %#v", end, err, r.at)
	}
	if _, err := segment.Read(t.Context()); !errors.Is(err, ErrNoIdentity) {
		t.Errorf("got %v, want ErrNoIdentity", err)
	}
	r.store.identities = []age.Identity{key}
	r.expect(r.periods()[0], "7a")
}

func TestAnyDamageToASegmentIsNoticed(t *testing.T) {
	content := commands("SET k v;PING 10")
	s := &Segment{Start: position{ID: idA}, End: position{ID: idA, Offset: int64(len(content))}, Previous: idA}
	file := s.Encode(content)
	for i := range file {
		flipped := slices.Clone(file)
		flipped[i] ^= 1
		for _, bad := range [][]byte{flipped, file[:i]} {
			if _, err := s.decode(bad); !errors.Is(err, ErrDamaged) {
				t.Fatalf("damage at byte %d: got %v, want ErrDamaged", i, err)
			}
		}
	}
	s.Start.DB++ // as if the file were renamed
	if _, err := s.decode(file); !errors.Is(err, ErrDamaged) {
		t.Fatalf("decoding a renamed segment: got %v, want ErrDamaged", err)
	}
}

// FuzzSegment reads any name, any file, any frame behind a valid checksum, and any content in a valid frame.
func FuzzSegment(f *testing.F) {
	for _, text := range []string{"SET k v", "SELECT 3;MULTI;DEL a;EXEC;PING 5", "MULTI;MULTI", "EXEC", "SELECT -1"} {
		s := &Segment{Start: position{ID: idA}, End: position{Offset: int64(len(commands(text)))}, Previous: idB}
		f.Add(s.name(), commands(text))
		f.Add(s.name(), encoder().EncodeAll(commands(text), nil))
	}
	f.Fuzz(func(t *testing.T, name string, data []byte) {
		if s := parseSegment(name); s != nil {
			for _, file := range [][]byte{data, slices.Concat(data, s.trailer(data))} {
				if content, err := s.decode(file); err == nil {
					checkScan(t, s, content)
				}
			}
		}
		s := &Segment{End: replstream.Position{Offset: int64(len(data))}}
		if content, err := s.decode(s.Encode(data)); err != nil || !bytes.Equal(content, data) {
			t.Fatalf("decode = %q, %v, want %q", content, err, data)
		}
		checkScan(t, s, data)
	})
}

// checkScan compares a scan of the whole content with one that gets a byte at a time.
func checkScan(t *testing.T, s *Segment, content []byte) {
	var whole, piecemeal []byte
	note := func(notes []byte, e *replstream.Entry) []byte {
		return append(resp.AppendCommand(notes, e.Args...), e.Position.String()+strconv.Itoa(e.DB)...)
	}
	end, err := s.Scan(content, func(e *replstream.Entry) error {
		whole = note(whole, e)
		return nil
	})
	if err != nil {
		if !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		return
	}
	scanner := replstream.NewScanner(s.Start)
	for i := range content {
		var e replstream.Entry
		ok, err := scanner.Next(content[scanner.Offset()-s.Start.Offset:i+1], &e)
		testkit.NoError(t, err)
		if ok {
			piecemeal = note(piecemeal, &e)
		}
	}
	if !bytes.Equal(whole, piecemeal) || scanner.Whole != end || end.Offset != s.End.Offset {
		t.Fatalf("the scans differ:\n%q\n%q", whole, piecemeal)
	}
}

type position = replstream.Position
