package metrics

import (
	"fmt"
	"strings"
	"testing"
)

func TestUsersAreBounded(t *testing.T) {
	var info strings.Builder
	info.WriteString("# Users\r\n")
	for i := range 150 {
		fmt.Fprintf(&info, "user_%d:name=u%03d,commands=2,maxclients=0\r\n", i, i)
	}
	info.WriteString("user_150:name=z%22%2C,connections=3,cpu_usec=1500,maxclients=5\r\n")
	text := string(Append(nil, &Report{Info: info.String(), Setting: func(string) string { return "" }}))
	for _, lines := range []string{
		"gauge\n" + `sigrun_user_connections{user="z\","} 3`,
		"counter\n" + `sigrun_user_cpu_seconds_total{user="z\","} 0.0015`,
		"gauge\n" + `sigrun_user_connections_max{user="z\","} 5`,
		`sigrun_user_commands_total{user="u098"} 2` + "\n" + `sigrun_user_commands_total{user="other users"} 102`,
	} {
		if !strings.Contains(text, lines+"\n") {
			t.Errorf("the text lacks %q", lines)
		}
	}
	if n := strings.Count(text, "sigrun_user_connections_max{"); n != 1 {
		t.Errorf("%d users have a limit, want 1", n)
	}
}
