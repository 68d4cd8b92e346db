package main

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"sigrun/internal/testkit"
)

// published measures the CPU time of PUBLISH per message that reaches one of so many
// subscribers of the channel.
func published(subscribers int, messages int64) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		return r.each(r.opts.rounds, nil, func(s *server) (float64, error) {
			listen, err := subscribe(s.addr, subscribers, readBuffer/16)
			if err != nil {
				return 0, err
			}
			defer listen.close()
			load := closedLoop{args: []string{"PUBLISH", "news", value64}, conns: speedConns, pipeline: 16,
				total: r.scaled(messages), numbers: random(1)}
			micros, _, err := cpuPerOp(s, load)
			return micros / float64(subscribers), err
		})
	}
}

// listeners read what comes, and throw it away.
type listeners struct {
	conns []net.Conn
	all   sync.WaitGroup
}

// subscribe has n clients subscribe to the channel. Each reads buffer bytes at a time.
func subscribe(addr string, n, buffer int) (*listeners, error) {
	l := &listeners{}
	confirmed := make([]byte, len("*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n"))
	for range n {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			l.conns = append(l.conns, conn)
			err = conn.SetDeadline(time.Now().Add(loadTimeout))
		}
		if err == nil {
			_, err = conn.Write([]byte("SUBSCRIBE news\r\n"))
		}
		if err == nil {
			_, err = conn.Read(confirmed)
		}
		if err != nil {
			l.close()
			return nil, fmt.Errorf("subscribing: %w", err)
		}
		l.all.Go(func() {
			for in := make([]byte, buffer); err == nil; {
				_, err = conn.Read(in)
			}
		})
	}
	return l, nil
}

func (l *listeners) close() {
	for _, c := range l.conns {
		_ = c.Close() // its reader ends
	}
	l.all.Wait()
}

// instruments are the settings that let one see inside, all on and all off.
var instruments = [2][]string{
	strings.Fields("--latency-tracking no --commandlog-execution-slower-than -1 --commandlog-request-larger-than -1 --commandlog-reply-larger-than -1"),
	strings.Fields("--latency-tracking yes --commandlog-execution-slower-than 10000 --latency-monitor-threshold 100 --metrics-port"),
}

// insight measures what GET costs our server with all instruments on, and rules for
// the user, as a multiple of what it costs without.
func insight(r *rig) (outcome, error) {
	var micros [2][]float64
	err := inTurns(r.opts.rounds, func(on int) error {
		args := instruments[on]
		if on == 1 {
			port, release, err := testkit.ReservePort()
			if err != nil {
				return err
			}
			defer release()
			args = append(slices.Clone(args), fmt.Sprint(port))
		}
		s, err := r.makers[ours].start(args...)
		if err != nil {
			return err
		}
		defer s.stop()
		if on == 1 {
			if _, err := s.control.do(strings.Fields("ACL SETUSER default resetkeys ~key:* ~other:* -@all +@all -flushall")...); err != nil {
				return err
			}
		}
		l := loads["get-p16"]
		if err := dataSets[l.needs](r, s); err != nil {
			return err
		}
		us, _, err := cpuPerOp(s, r.loop(l))
		micros[on] = append(micros[on], us)
		return err
	})
	if err != nil {
		return outcome{}, err
	}
	off, on := slices.Min(micros[0]), slices.Min(micros[1])
	return outcome{peer: none, ours: on / off, note: fmt.Sprintf("%s, %s µs", number(off), number(on))}, nil
}
