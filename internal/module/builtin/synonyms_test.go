package builtin_test

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
)

// newUsers returns the ACL users and the command table of a server that has every command.
func newUsers(t *testing.T) (*acl.Users, *command.Table) {
	rows := slices.DeleteFunc(slices.Clone(builtin.Commands()), func(row *command.Spec) bool {
		return row.Is(command.OnlySentinel)
	})
	handlers := map[string]command.Handler{}
	for _, name := range command.Names(rows) {
		handlers[name] = func(*command.Ctx) error { return nil }
	}
	table, err := command.NewTable(rows, handlers)
	testkit.NoError(t, err)
	users := acl.New(acl.Options{Rows: rows, Databases: 16})
	users.Commands().Bind(table)
	return users, table
}

// allows reports whether a user with these rules, and with all keys, may run words.
func allows(t *testing.T, users *acl.Users, table *command.Table, rules string, words []string) bool {
	t.Helper()
	edit, err := users.Edit("u", strings.Fields("reset ~* "+rules))
	testkit.NoError(t, err)
	request := &acl.Request{Spec: table.Lookup([]byte(words[0]))}
	for _, word := range words {
		request.Argv = append(request.Argv, []byte(word))
	}
	return users.Check(users.Commit(edit), request).Reason == acl.Granted
}

// synonyms are calls that have the effect of another command.
var synonyms = []struct{ call, of string }{
	{"json.del k", "json.forget"},
	{"json.forget k", "json.del"},
	{"ft.explain i q", "ft.explaincli"},
	{"ft.explaincli i q", "ft.explain"},
	{"ft.aliasupdate a i", "ft.aliasadd"},
	{"ft.aliasupdate a i", "ft.aliasdel"},
	{"ft.config GET a", "config|get"},
	{"ft.config HELP a", "config|get"},
	{"ft.config SET a b", "config|set"},
	{"ft.profile i SEARCH QUERY q", "ft.search"},
	{"ft.profile i AGGREGATE QUERY q", "ft.aggregate"},
	{"ft.profile i HYBRID QUERY q", "ft.hybrid"},
}

func TestDenyingACommandDeniesItsSynonyms(t *testing.T) {
	users, table := newUsers(t)
	for _, same := range synonyms {
		words := strings.Fields(same.call)
		name := words[0]
		container, _, _ := strings.Cut(same.of, "|")
		for rules, allowed := range map[string]bool{
			"+@all":                               true,
			"+@all -" + same.of:                   false,
			"+@all -" + container:                 false,
			"+" + name + " -" + same.of:           false,
			"+@all -" + same.of + " +" + same.of:  true,
			"+@all -" + same.of + " +" + name:     true,
			"+" + name:                            true,
			"+@all -" + same.of + " (~* +@all)":   true,
			"+@all -" + same.of + " +@connection": false,
		} {
			if got := allows(t, users, table, rules, words); got != allowed {
				t.Errorf("%s with the rules %s: allowed = %v, want %v", same.call, rules, got, allowed)
			}
		}
	}
}

func TestASynonymIsDeniedOnlyForItsEffect(t *testing.T) {
	users, table := newUsers(t)
	for _, line := range []string{"FT.CONFIG GET timeout", "FT.PROFILE i SEARCH QUERY *"} {
		if !allows(t, users, table, "+@all -config|set -ft.aggregate", strings.Fields(line)) {
			t.Errorf("%s is denied, want allowed", line)
		}
	}
}

// Denying a category must deny the synonyms of its commands too. @fast and @slow are exempt.
func TestSynonymsShareTheirCategories(t *testing.T) {
	_, table := newUsers(t)
	for _, row := range table.Commands() {
		for _, same := range row.Synonyms {
			other := table.Find([]byte(same.Of))
			if other == nil {
				t.Fatalf("there is no command %s", same.Of)
			}
			if other.Categories&^row.Categories&^(command.CatFast|command.CatSlow) != 0 {
				t.Errorf("%s lacks a category of %s", row.Name, same.Of)
			}
		}
	}
}
