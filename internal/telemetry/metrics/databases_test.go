package metrics

import (
	"fmt"
	"strings"
	"testing"
)

func TestDatabasesAreBounded(t *testing.T) {
	var info strings.Builder
	info.WriteString("# Databases\r\n")
	for db := range 100 {
		fmt.Fprintf(&info, "database_%d:keys=2,maxmemory=0\r\n", db)
	}
	info.WriteString("database_100:keys=3,maxmemory=4096,maxmemory_policy=noeviction,full_percent=87\r\n")
	text := string(Append(nil, &Report{Info: info.String(), Setting: func(string) string { return "" }}))
	for _, lines := range []string{
		`sigrun_database_keys{db="63"} 2` + "\n" + `sigrun_database_keys{db="100"} 3`,
		`sigrun_database_keys{db="other"} 72`,
		"gauge\n" + `sigrun_database_full_ratio{db="100",policy="noeviction"} 0.87`,
	} {
		if !strings.Contains(text, lines+"\n") {
			t.Errorf("the text lacks %q", lines)
		}
	}
}
