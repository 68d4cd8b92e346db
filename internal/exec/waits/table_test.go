package waits_test

import (
	"os"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/testkit"
)

func TestArchitectureShowsTheTableOfReasons(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/architecture.md")
	testkit.NoError(t, err)
	table := "| reason | Blocked | Parked | Ages | Unblockable | ReplyOnly | Accepted |\n" +
		"|---|---|---|---|---|---|---|\n"
	cells := map[bool]string{false: " |", true: " yes |"}
	for _, r := range command.Reasons {
		label := "| `" + r.Name + "` |"
		if strings.Count(string(page), "\n"+label) != 2 {
			t.Errorf("%s is not in both tables", r.Name)
		}
		table += label
		for _, column := range []bool{r.Blocked, r.Parked, r.Ages, r.Unblockable, r.ReplyOnly, r.Accepted} {
			table += cells[column]
		}
		table += "\n"
	}
	if !strings.Contains(string(page), table+"\n") {
		t.Errorf("the page lacks this table:\n%s", table)
	}
}
