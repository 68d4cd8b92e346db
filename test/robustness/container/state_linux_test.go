package container

import (
	"fmt"
	"strings"

	"sigrun/internal/testkit"
)

// The clients in this file store no data and read all their replies, but make the server keep something for them.

// longName returns a name of about valueSize bytes.
func longName(i int) string { return fmt.Sprintf("%0*d", valueSize, i) }

// flood has a new client send the requests 0 to n-1, unless the server closes its connection first. An error must say
// that memory is short.
func (s *server) flood(n int, request func(i int) []string) {
	const batchSize = 20
	c := s.connect()
	s.overwriteUntil("the flood", s.tr.beside(func() {
		for first := 0; first < n; first += batchSize {
			var batch [][]string
			for i := range batchSize {
				batch = append(batch, request(first+i))
			}
			replies, err := c.TryPipeline(batch...)
			if err != nil {
				s.noteClosed("flooding clients", err)
				return
			}
			for _, reply := range replies {
				if reply.IsError() && !isClear(reply.Text) {
					s.tr.Errorf("a flooding client got %.200q", reply.Raw)
					return
				}
			}
		}
	}))
}

// manyKeys returns a command with n short keys that no other call has.
func manyKeys(name string, call, n int) []string {
	command := []string{name}
	for i := range n {
		command = append(command, fmt.Sprint(call, ":", i))
	}
	return command
}

// keyBytes is about what the server keeps for a short key that a client watches or waits for.
const keyBytes = 200

func watchers(tr *trial) {
	s := tr.start().fill()
	expectKeys := s.keepsKeys()
	s.flood(tr.tooMuch()/valueSize, func(i int) []string { return []string{"WATCH", longName(i)} })
	s.flood(tr.tooMuch()/keyBytes/100, func(i int) []string { return manyKeys("WATCH", i, 100) })
	expectKeys()
}

func blockedClients(tr *trial) {
	const keys = 20_000
	s := tr.start().fill()
	expectKeys := s.keepsKeys()
	for i := range tr.limit / 2 / keyBytes / keys {
		if err := s.connect().TrySend(append(manyKeys("BLPOP", i, keys), "0")); err != nil {
			s.noteClosed("blocked clients", err)
		}
		s.overwrite(mb)
	}
	expectKeys()
}

func trackedKeys(tr *trial) {
	s := tr.start().fill()
	expectKeys := s.keepsKeys()
	s.flood(tr.tooMuch()/valueSize, func(i int) []string {
		if i == 0 {
			return []string{"CLIENT", "TRACKING", "ON"}
		}
		return []string{"GET", longName(i)}
	})
	if s.hasDropped.Load() {
		tr.Errorf("a client was dropped instead of the tracked keys")
	}
	expectKeys()
}

// recordsOfCommands gives MONITOR and the slow log more to record than fits.
func recordsOfCommands(tr *trial) {
	s := tr.start("slowlog-max-len 100000000").fill()
	monitor := s.connect()
	monitor.MustDo("MONITOR")
	s.write([]string{"EXISTS", strings.Repeat("\x00", tr.limit/32)})
	for line := ""; !strings.Contains(line, `"EXISTS"`); {
		reply, err := monitor.Receive()
		testkit.NoError(tr, err)
		line = reply.Text
	}
	monitor.Close()

	s.othersFillIt = true
	s.Expect("+OK", "CONFIG", "SET", "slowlog-log-slower-than", "0")
	request := append([]string{"EXISTS"}, repeat(30, func() string { return noise(128) })...)
	s.flood(tr.tooMuch()/valueSize, func(int) []string { return request })
	s.Expect("+OK", "SLOWLOG", "RESET")
	s.Await("the end of the shortage", func() bool { return s.Do("SET", "last", "write").IsOK() })
}

// expandingPayloads restores values that are larger than the container, from payloads that compress well.
func expandingPayloads(tr *trial) {
	source := tr.startOutside("maxmemory 0", withoutRequestLimits[0])
	source.Expect(":0", "SETBIT", "string", fmt.Sprint(8*tr.tooMuch()), "1")
	source.writeEach(tr.tooMuch()/valueSize, func(int) []string { return []string{"RPUSH", "list", longName(0)} })

	s := tr.start(withoutRequestLimits...)
	for _, name := range []string{"string", "list"} {
		if reply := s.ordinary.Do("RESTORE", name, "0", source.Do("DUMP", name).Text); reply.Cause() != "OOM" {
			tr.Errorf("restoring the %s: got %.200q, want OOM", name, reply.Raw)
		}
	}
	s.Expect(":0", "DBSIZE")
}

// strangers send a part of the largest request that is allowed without a password.
func strangers(tr *trial) {
	const size = 16_000
	s := tr.start().fill()
	expectKeys := s.keepsKeys()
	s.Expect("+OK", "CONFIG", "SET", "requirepass", "secret")
	part := []byte("*10\r\n" + strings.Repeat(fmt.Sprintf("$%d\r\n%s\r\n", size, noise(size)), 9))
	s.overwriteUntil("the requests", tr.beside(func() {
		for range tr.limit / 2 / len(part) {
			if err := tr.dial(s.plain()).SendRaw(part); err != nil {
				s.noteClosed("strangers", err)
			}
		}
	}))
	s.Expect("+OK", "CONFIG", "SET", "requirepass", "")
	expectKeys()
}

// stalledUploads has clients send all but the end of a large value.
func stalledUploads(tr *trial) {
	const size = 3 * mb
	s := tr.start().fill()
	expectKeys := s.keepsKeys()
	part := fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", size, noise(size-100))
	for range tr.limit * 2 / size {
		c := s.connect()
		tr.beside(func() {
			if err := c.SendRaw(part); err != nil && tr.over.Err() == nil {
				s.noteClosed("uploads", err)
			}
		})
		s.send(mb, valueSize, 3*rate, s.overwriteAny)
	}
	s.overwrite(3 * rate)
	expectKeys()
}
