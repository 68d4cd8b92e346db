package repl

import (
	"strings"
	"testing"
	"time"
)

func TestHandshake(t *testing.T) {
	r := newReplica(t)
	s := &r.core.settings.Replica
	s.User, s.Password, s.AnnounceHost = "user", "secret", "outside"
	r.Replica.Connected(1)
	r.expect(send(1, "PING"))
	r.hear(1, "-NOAUTH Authentication required.")
	r.expect(send(1, "AUTH user secret"),
		send(1, "REPLCONF listening-port 6380"), send(1, "REPLCONF ip-address outside"),
		send(1, "REPLCONF capa eof capa psync2"), send(1, "REPLCONF version 9.1.0"))
	r.hear(1, "+OK", "+OK", "+OK", "+OK")
	r.expect()
	r.hear(1, "-ERR Unrecognized REPLCONF option: version")
	r.expect(send(1, "PSYNC "+idA+" 1001"))
	r.hear(1, "", "+CONTINUE "+idB)
	r.expect(SetHistory{ID: idB}, Apply{Link: 1}, send(1, "REPLCONF ACK 1000"))
	equal(t, "the password is in the log", strings.Contains(r.log, "secret"), false)
}

func TestWrongPasswordEndsAttempt(t *testing.T) {
	r := newReplica(t)
	r.core.settings.Replica.Password = "secret"
	r.Replica.Connected(1)
	r.hear(1, "+PONG", "-WRONGPASS no", "+OK", "+OK", "+OK")
	equal(t, "error", r.View().Link.LastError, "Unable to AUTH to PRIMARY: -WRONGPASS no")
	equal(t, "state", r.View().Link.State, Connecting)
}

func TestBadAnswersToPsyncChangeNothing(t *testing.T) {
	full := "+FULLRESYNC " + idB
	for _, lines := range [][]string{
		{"-LOADING wait"}, {"-NOMASTERLINK wait"}, {"+OK"}, {"+CONTINUE short"},
		{"+FULLRESYNC short 0"}, {full}, {full + " x"},
		{full + " 0", "-ERR BGSAVE failed"}, {full + " 0", "$EOF:short"}, {full + " 0", "$x"},
	} {
		r := newReplica(t)
		r.shakeHands(lines...)
		r.expect(Hangup{Link: 1}, Dial{Link: 2, Addr: primaryAddr})
	}
}

func TestFallsBackToSync(t *testing.T) {
	r := newReplica(t)
	r.shakeHands("-ERR unknown command 'PSYNC'", "$10")
	r.expect(send(1, "SYNC"), Load{Link: 1, Size: 10})
	r.Replica.Discard(1, 0, 0)
	r.Replica.Loaded(1, 0)
	equal(t, "state", r.View().Link.State, Connected)
	equal(t, "keeps the old ID", r.View().History.ID == idA, false)
}

// beginDualSync leaves link 2 loading idB at offset 50, and link 1 waiting for +CONTINUE.
func (r *rig) beginDualSync() {
	r.shakeHands("+DUALCHANNELSYNC")
	r.Replica.Connected(2)
	r.hear(2, "+OK", "+OK")
	r.take()
	r.hear(2, "$ENDOFF:50 "+idB+" 3 77", "$EOF:"+idA)
	r.hear(1, "+OK")
	r.expect(send(1, "REPLCONF set-rdb-client-id 77"), Load{Link: 2, Size: -1, Mark: idA}, send(1, "PSYNC "+idB+" 51"))
}

func TestDualSyncBuffersUntilLoaded(t *testing.T) {
	r := newReplica(t)
	r.beginDualSync()
	r.hear(1, "+CONTINUE "+idB)
	r.expect(Buffer{Link: 1})
	r.Replica.Discard(2, 1, 1)
	r.Replica.Loaded(2, 3)
	r.expect(SetHistory{}, Rebase{Offset: 50, DB: 3}, SetHistory{ID: idB},
		Hangup{Link: 2}, Apply{Link: 1}, send(1, "REPLCONF ACK 50"))
}

func TestDualSyncEndsWithEitherLink(t *testing.T) {
	for _, link := range []LinkID{1, 2} {
		r := newReplica(t)
		r.beginDualSync()
		r.Replica.Lost(link, "reset")
		r.expect(Hangup{Link: 1}, Hangup{Link: 2}, Dial{Link: 3, Addr: primaryAddr})
		equal(t, "the load may go on", r.Replica.Discard(2, 1, 1), false)
	}
}

// FuzzPrimaryLines gives each line to the newest link, or to the one before if it starts with "<".
func FuzzPrimaryLines(f *testing.F) {
	const hello = "+PONG\n+OK\n+OK\n+OK\n"
	f.Add(hello + "+CONTINUE " + idB)
	f.Add(hello + "\n+FULLRESYNC " + idB + " 7\n$10")
	f.Add(hello + "-ERR no\n$EOF:" + idA)
	f.Add(hello + "+DUALCHANNELSYNC\n+OK\n+OK\n$ENDOFF:5 " + idB + " 0 9\n<+OK\n<+CONTINUE " + idB + "\n$EOF:" + idA)
	f.Fuzz(func(t *testing.T, lines string) {
		r, open := newReplica(t), map[LinkID]bool{1: true}
		r.Replica.Connected(1)
		for line := range strings.SplitSeq(lines, "\n") {
			link := r.Replica.lastLink
			if rest, ok := strings.CutPrefix(line, "<"); ok {
				line, link = rest, max(link-1, 1)
			}
			r.hear(link, line)
			r.tickAfter(time.Second)
			r.serveLinks(open)
			if v := r.View(); !validID(v.History.ID) || v.Offset < 0 || len(open) > 2 {
				t.Fatalf("links %v, view %+v, want at most 2 links, a valid ID and offset >= 0", open, v)
			}
		}
	})
}

// serveLinks lets every Dial and Load succeed, and checks the other actions.
func (r *rig) serveLinks(open map[LinkID]bool) {
	for actions := r.Actions(); len(actions) > 0; actions = r.Actions() {
		for _, action := range actions {
			ok := true
			switch a := action.(type) {
			case Log:
				ok = !strings.ContainsAny(a.Text, "\r\n")
			case Dial:
				open[a.Link] = true
				r.Replica.Connected(a.Link)
			case Send:
				ok = open[a.Link]
			case Buffer:
				ok = open[a.Link]
			case Apply:
				ok = open[a.Link]
			case Load:
				ok = open[a.Link] && (a.Size >= 0 || len(a.Mark) == MarkLength)
				if r.Replica.Discard(a.Link, 1, 1) {
					r.Replica.Loaded(a.Link, 0)
				}
			case Hangup:
				ok = open[a.Link]
				delete(open, a.Link)
			}
			if !ok {
				r.t.Fatalf("invalid action %#v while the open links are %v", action, open)
			}
		}
	}
}
