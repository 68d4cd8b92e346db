package policy

import (
	"errors"
	"strings"
	"testing"

	"sigrun/internal/command"
)

func TestCheck(t *testing.T) {
	const sent Code = ""
	for line, want := range map[string][2]Code{ // for a locked and an unlocked session
		"get k":                   {sent, sent},
		"ACL LOG 10":              {sent, sent},
		"ACL LOG reset":           {Locked, sent},
		"HOTKEYS COUNT 1":         {sent, sent},
		"HOTKEYS RESET":           {Locked, sent},
		"FT.CONFIG GET *":         {sent, sent},
		"FT.CONFIG SET TIMEOUT 1": {Locked, sent},
		"EVAL_RO return 0":        {Locked, sent},
		"PUBLISH news x":          {Locked, sent},
		"CLIENT KILL ID 1":        {Locked, sent},
		"RENAMED-COMMAND":         {Locked, sent},
		"CONFIG|SET":              {Locked, sent},
		"ACL|DELUSER":             {Locked, sent},
		"FlushAll":                {Locked, Unconfirmed},
		"CLUSTER FAILOVER":        {Locked, Unconfirmed},
		"MULTI":                   {Never, Never},
		"CLIENT TRACKING ON":      {Never, Never},
		"SUBSCRIBE news":          {Never, Never},
		"CONFIG SET dir x":        {Never, Never},
		"ACL DELUSER eve ada":     {Never, Never},
		"ACL SETUSER eve off":     {Locked, sent},
		"ACL SETUSER ada -get":    {Never, Never},
		"ACL SETUSER ada <secret": {Never, Never},
		"ACL SETUSER ada !2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b": {Never, Never},
		"ACL SETUSER ada on >new <older +get ~k":                                            {Locked, sent},
	} {
		for i, unlocked := range []bool{false, true} {
			got := sent
			err := Caller{User: "ada", Password: "secret", Unlocked: unlocked}.Check(strings.Fields(line))
			if refusal, refused := errors.AsType[*Refusal](err); refused {
				got = refusal.Code
			}
			if got != want[i] {
				t.Errorf("%s, unlocked %v: got %q, want %q", line, unlocked, got, want[i])
			}
		}
	}
}

func TestNoWriteIsTakenForARead(t *testing.T) {
	for name, spec := range specs() {
		if spec.Is(command.Write) && !Changes(strings.Split(name, "|")) {
			t.Errorf("a locked session may send %s", name)
		}
	}
}

// A misspelt name would let its command through.
func TestListsNameCommands(t *testing.T) {
	all := strings.Join([]string{stateful, looking, flaggedReadOnly, destructive}, " ")
	for _, rule := range unsupported {
		all += " " + rule.commands
	}
	for name := range strings.FieldsSeq(all) {
		if specs()[name] == nil && name != "ft.config|get" && name != "ft.drop" { // only Redis has rows for these
			t.Errorf("there is no command %s", name)
		}
	}
}
