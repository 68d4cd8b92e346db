package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/client"
)

func TestReadMonitor(t *testing.T) {
	ours, theirs := net.Pipe()
	lines := []string{
		`+100.000001 [3 [::1]:50000] "set" "] \"a\"" "\x00\r\n" ""`,
		`+101.000001 [0 lua] "set" "k" "` + strings.Repeat("x", maxMonitorLine) + `"`,
		`+101.000002 [0 lua] "get" "k"`,
		`+90.000000 [0 lua] "get" "too late"`,
	}
	go func() { _, _ = io.WriteString(theirs, strings.Join(lines, "\r\n")+"\r\n") }()

	var got []string
	c := Conn{conn: client.NewConn(ours), socket: new(socket)}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := c.ReadMonitor(ctx, func(line MonitorLine) {
		call, ok := line.Parse()
		got = append(got, fmt.Sprintf("%v %d %s %q", ok, call.DB, call.Client, call.Argv))
	})
	want := []string{`true 3 [::1]:50000 ["set" "] \"a\"" "\x00\r\n" ""]`, `false 0  []`, `true 0 lua ["get" "k"]`}
	if !slices.Equal(got, want) || !errors.Is(err, ErrMonitorLags) {
		t.Errorf("got %q and %v, want %q and %v", got, err, want, ErrMonitorLags)
	}
}
