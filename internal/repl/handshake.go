package repl

import (
	"slices"
	"strconv"
	"strings"
)

// The handshake of a replica. It sends the commands of each line together, and then waits for their replies:
//
//	PING
//	AUTH, REPLCONF listening-port, REPLCONF capa, REPLCONF version
//	PSYNC id offset
//
// In a dual-channel sync, the second connection then logs in and sends SYNC. Its reply has the position of the
// snapshot, and the first connection goes on:
//
//	REPLCONF set-rdb-client-id
//	PSYNC id offset

// Connected reports that a link is open.
func (r *Replica) Connected(link LinkID) {
	a := &r.attempt
	switch r.channel(link) {
	case &a.main:
		r.state = Handshaking
		a.lastHeard = r.core.at.Now
		r.core.noticef("Non blocking connect for SYNC fired the event.")
		r.ask(&a.main, r.onPong, "PING")
	case &a.snapshot:
		s := &r.core.settings.Replica
		r.introduce(&a.snapshot)
		r.ask(&a.snapshot, r.required("REPLCONF"),
			"REPLCONF", "capa", "eof", "rdb-only", "1", "rdb-channel", "1", "version", s.Version)
		r.whenAnswered(&a.snapshot, func() { r.ask(&a.snapshot, r.onEndOffset, "SYNC") })
	}
}

// Line reports a line from a link, without its line end.
func (r *Replica) Line(link LinkID, line string) {
	ch := r.channel(link)
	if ch == nil {
		return
	}
	r.attempt.lastHeard = r.core.at.Now
	switch {
	case line == "": // a keep-alive
	case len(ch.pending) == 0:
		r.fail(cheap, "Unexpected line from the PRIMARY: "+printable(line))
	default:
		handle := ch.pending[0]
		ch.pending = ch.pending[1:]
		handle(line)
	}
}

// ask sends a command. handle will get the first line of its reply.
func (r *Replica) ask(ch *channel, handle func(line string), words ...string) {
	r.core.do(Send{Link: ch.link, Text: encode(words...)})
	ch.pending = append(ch.pending, handle)
}

// whenAnswered calls next once all commands so far have their replies. A primary refuses
// PSYNC and SYNC while it has replies to send.
func (r *Replica) whenAnswered(ch *channel, next func()) {
	link := ch.link
	last := &ch.pending[len(ch.pending)-1]
	handle := *last
	*last = func(line string) {
		handle(line)
		if ch.link == link { // handle has not ended the attempt
			next()
		}
	}
}

// required handles the reply to a command that must succeed.
func (r *Replica) required(name string) func(line string) {
	return func(line string) {
		if line[0] != '+' {
			line, _, _ = strings.Cut(line, ", with args") // the echoed arguments may include the password
			r.fail(cheap, "Unable to "+name+" to PRIMARY: "+printable(line))
		}
	}
}

// offer sends a REPLCONF that an older primary may not know.
func (r *Replica) offer(ch *channel, words ...string) {
	onReply := func(line string) {
		if line[0] == '-' {
			r.core.noticef("(Non critical) Primary does not understand REPLCONF %s: %s", words[0], printable(line))
		}
	}
	r.ask(ch, onReply, append([]string{"REPLCONF"}, words...)...)
}

// introduce logs in and says where this server listens.
func (r *Replica) introduce(ch *channel) {
	s := &r.core.settings.Replica
	switch {
	case s.Password != "" && s.User != "":
		r.ask(ch, r.required("AUTH"), "AUTH", s.User, s.Password)
	case s.Password != "":
		r.ask(ch, r.required("AUTH"), "AUTH", s.Password)
	}
	r.offer(ch, "listening-port", strconv.Itoa(s.AnnouncePort))
	if s.AnnounceHost != "" {
		r.offer(ch, "ip-address", s.AnnounceHost)
	}
}

func hasAnyPrefix(line string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(line, p) })
}

// onPong handles the reply to PING and continues the handshake. It tolerates authentication errors, because AUTH comes
// next.
func (r *Replica) onPong(line string) {
	if !hasAnyPrefix(line, "+", "-NOAUTH", "-NOPERM", "-ERR operation not permitted") {
		r.fail(cheap, "Error reply to PING from primary: '"+printable(line)+"'")
		return
	}
	r.core.noticef("Primary replied to PING, replication can continue...")
	ch := &r.attempt.main
	r.introduce(ch)
	capabilities := []string{"capa", "eof", "capa", "psync2"}
	if r.core.settings.DualChannel {
		capabilities = append(capabilities, "capa", "dual-channel")
	}
	r.offer(ch, capabilities...)
	r.offer(ch, "version", r.core.settings.Replica.Version)
	if r.NodeID != "" {
		r.offer(ch, "set-cluster-node-id", r.NodeID)
	}
	r.whenAnswered(ch, r.askForStream)
}

func (r *Replica) askForStream() {
	c := r.core
	words := []string{"PSYNC", "?", "-1"}
	if c.history.Shared {
		words = []string{"PSYNC", c.history.ID, itoa(c.at.End + 1)}
		c.noticef("Trying a partial resynchronization (request %s:%d).", c.history.ID, c.at.End+1)
	} else {
		c.noticef("Partial resynchronization not possible (no cached primary)")
	}
	if r.handover != nil {
		words = append(words, "FAILOVER")
	}
	r.ask(&r.attempt.main, r.onPsyncReply, words...)
}

func (r *Replica) onPsyncReply(line string) {
	a := &r.attempt
	word, rest, _ := strings.Cut(line, " ")
	if answered := r.handover; answered != nil {
		r.handover = nil
		answered(line[0] == '+')
		if r.state == NoPrimary {
			return
		}
	}
	switch {
	case word == "+CONTINUE" && r.core.history.Shared && (rest == "" || validID(rest)):
		r.continueAs(rest)
	case word == "+FULLRESYNC":
		a.continued = true
		id, offset, _ := strings.Cut(rest, " ")
		r.expectSnapshot(&a.main, id, offset)
	case word == "+DUALCHANNELSYNC":
		r.core.noticef("PSYNC is not possible, initialize RDB channel.")
		r.dial(&a.snapshot)
	case word == "-NOMASTERLINK" || word == "-LOADING":
		r.fail(cheap, "Primary is currently unable to PSYNC but should be in the future: "+printable(line))
	case word == "-ERR" || word == "-NOPERM":
		r.core.noticef("Primary does not support PSYNC or is in error state (reply: %s). Retrying with SYNC...",
			printable(line))
		r.state = Syncing
		a.continued = true
		r.ask(&a.main, r.onSnapshotHeader(a.main.link), "SYNC")
	default:
		r.fail(cheap, "Unexpected reply to PSYNC from primary: "+printable(line))
	}
}

// continueAs completes a partial sync. id is the primary's replication ID, or "" if it sent none.
func (r *Replica) continueAs(id string) {
	c := r.core
	c.noticef("Successful partial resynchronization with primary.")
	if id != "" && id != c.history.ID {
		c.noticef("Primary replication ID changed to %s", id)
		r.downstream.dropAll()
		c.branchHistory(id)
	}
	c.noticef("PRIMARY <-> REPLICA sync: Primary accepted a Partial Resynchronization.")
	r.goOnline()
}

// expectSnapshot notes the position of the snapshot that follows on ch. It returns false
// if that has ended the attempt.
func (r *Replica) expectSnapshot(ch *channel, id, offsetText string) bool {
	offset, ok := parseOffset(offsetText)
	switch {
	case !ok || !validID(id):
		r.fail(cheap, "Primary replied with wrong +FULLRESYNC syntax.")
		return false
	case r.guard.stillRefuses(r.core, id):
		r.fail(costly, r.guard.reason)
		return false
	}
	r.core.noticef("Full resync from primary: %s:%d", id, offset)
	r.state = Syncing
	r.attempt.id, r.attempt.offset = id, offset
	ch.pending = append(ch.pending, r.onSnapshotHeader(ch.link))
	return true
}

// onSnapshotHeader returns the handler for the line before a snapshot: "$size", or "$EOF:mark" if the size is unknown.
func (r *Replica) onSnapshotHeader(link LinkID) func(line string) {
	return func(line string) {
		mark, marked := strings.CutPrefix(line, "$EOF:")
		size, sized := parseOffset(line[1:])
		switch {
		case marked && len(mark) == MarkLength:
			r.core.noticef("PRIMARY <-> REPLICA sync: receiving streamed RDB from primary with EOF to parser")
			r.core.do(Load{Link: link, Size: -1, Mark: mark})
		case line[0] == '$' && sized:
			r.core.noticef("PRIMARY <-> REPLICA sync: receiving %d bytes from primary to parser", size)
			r.core.do(Load{Link: link, Size: size})
		default:
			r.fail(cheap, "PRIMARY aborted replication with an error: "+printable(line))
			return
		}
		r.attempt.loading = link
		r.attempt.givingUp = r.guard.givingUp
	}
}

// onEndOffset handles the line before the snapshot of a dual-channel sync:
//
//	$ENDOFF:offset id database client-id
func (r *Replica) onEndOffset(line string) {
	a := &r.attempt
	rest, ok := strings.CutPrefix(line, "$ENDOFF:")
	fields := strings.Fields(rest)
	if !ok || len(fields) != 4 {
		r.fail(cheap, "PRIMARY aborted replication with an error: "+printable(line))
		return
	}
	offset, id, clientID := fields[0], fields[1], fields[3]
	if r.expectSnapshot(&a.snapshot, id, offset) {
		r.ask(&a.main, r.required("REPLCONF"), "REPLCONF", "set-rdb-client-id", clientID)
		r.whenAnswered(&a.main, func() { r.ask(&a.main, r.onDualContinue, "PSYNC", a.id, itoa(a.offset+1)) })
	}
}

// onDualContinue handles the reply to the second PSYNC. A small snapshot may be loaded before that arrives.
func (r *Replica) onDualContinue(line string) {
	a := &r.attempt
	if line != "+CONTINUE "+a.id {
		r.fail(cheap, "The PRIMARY does not continue after its snapshot: "+printable(line))
		return
	}
	a.continued = true
	if a.loaded {
		r.goOnline()
	} else {
		r.core.do(Buffer{Link: a.main.link})
	}
}
