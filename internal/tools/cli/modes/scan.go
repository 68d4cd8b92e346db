package modes

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"sigrun/internal/base/csvtext"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/format"
)

// Scan lists the keys that match the pattern.
func Scan(s *session.Session, o Options) error {
	printKeys := func(keys []string) error {
		var lines strings.Builder
		for _, key := range keys {
			switch s.Format.Style {
			case format.Standard:
				key = format.Quote(key)
			case format.CSV:
				key = csvtext.Field(key)
			}
			lines.WriteString(key + "\n")
		}
		_, err := io.WriteString(s.Out, lines.String())
		return err
	}
	return inScope(s, func(sc *scope) error {
		return sc.eachServer(func() error { return sc.walk(o, 1, printKeys) })
	})
}

// walk visits the keys of each SCAN on the present server. It pauses after every pauseEvery calls.
func (sc *scope) walk(o Options, pauseEvery int, visit func(keys []string) error) error {
	s := sc.s
	ctx, stop := Interruptible()
	defer stop()
	scan := []string{"SCAN", "0", "MATCH", o.Pattern, "COUNT", strconv.FormatInt(o.Count, 10)}
	for calls := 1; ctx.Err() == nil; calls++ {
		r, err := ask(s, "SCAN error", scan...)
		if err != nil {
			return err
		}
		if len(r.Elems) != 2 {
			return errors.New("Invalid element count from SCAN!")
		}
		if err := visit(r.At(1).Texts()); err != nil {
			return err
		}
		scan[1] = r.At(0).Text
		if scan[1] == "0" {
			return nil
		}
		if calls%pauseEvery == 0 {
			session.Pause(ctx, s.Interval)
		}
	}
	sc.interrupted = true
	return nil
}

// keyScan is a walk over all keys that reports its progress.
type keyScan struct {
	*scope
	sampled  int64
	progress string // percentage prefix for each output line
}

// run visits all keys and prints the start of the summary. goal is "biggest" or "hot".
func (v *keyScan) run(o Options, goal string, visit func(keys []string) error) error {
	var total int64
	err := v.eachServer(func() error {
		size, err := ask(v.s, "Couldn't determine DBSIZE", "DBSIZE")
		total += size.Int()
		return err
	})
	if err != nil {
		return err
	}
	v.s.Printf("\n# Scanning the entire keyspace to find %s keys as well as\n"+
		"# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n"+
		"# per 100 SCAN commands (not usually needed).\n\n", goal)
	err = v.eachServer(func() error {
		_, _ = v.s.Conn.Do("READONLY") // needed on cluster replicas; other servers may refuse
		return v.walk(o, 100, func(keys []string) error {
			v.progress = fmt.Sprintf("[%05.2f%%] ", ratio(100*v.sampled, total))
			return visit(keys)
		})
	})
	if err != nil {
		return err
	}

	if !v.interrupted {
		v.progress = ""
	}
	v.s.Printf("\n-------- Summary --------\n\n%sSampled %d keys in the keyspace!\n", v.progress, v.sampled)
	return nil
}

func (v *keyScan) countKey() {
	v.sampled++
	if v.sampled%1_000_000 == 0 {
		v.s.Printf("%sSampled %d keys so far\n", v.progress, v.sampled)
	}
}

// askEach sends n commands together.
func askEach(s *session.Session, n int, command func(i int) []string) ([]client.Reply, error) {
	commands := make([][]string, n)
	for i := range commands {
		commands[i] = command(i)
	}
	replies, err := s.Conn.Pipeline(commands...)
	if err != nil {
		return nil, session.Failure(err)
	}
	return replies, nil
}
