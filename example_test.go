package sigrun_test

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"strings"
	"time"

	"sigrun"
)

// A test can move the clock instead of waiting for a key to expire. This one speaks the protocol itself; an
// application gives [sigrun.Server.Dial] to its client library.
func ExampleClock() {
	clock := sigrun.NewClock(time.Now())
	s, err := sigrun.Start(sigrun.Options{Clock: clock})
	if err != nil {
		log.Fatal(err)
	}
	defer s.Close()
	conn, err := s.Dial(context.Background(), "", "")
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()

	replies := bufio.NewScanner(conn)
	run := func(command ...string) {
		fmt.Fprintln(conn, strings.Join(command, " "))
		replies.Scan()
		fmt.Println(replies.Text())
	}
	run("SET", "session", "alice", "EX", "3600")
	clock.Advance(59 * time.Minute)
	run("EXISTS", "session")
	clock.Advance(2 * time.Minute)
	run("EXISTS", "session")
	// Output:
	// +OK
	// :1
	// :0
}
