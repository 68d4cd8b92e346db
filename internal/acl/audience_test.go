package acl

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/storage/codec"
	"sigrun/internal/testkit"
)

// audienceOf takes a value as "database key type".
func audienceOf(us *Users, value string) codec.Audience {
	words := strings.Fields(value)
	db, _ := strconv.Atoi(words[0])
	return us.Audiences().Of(db, []byte(words[1]), words[2])
}

func TestAudiences(t *testing.T) {
	const same, different, blind = "same", "different", "blind" // blind is about the first value
	for _, c := range []struct{ users, first, second, want string }{
		{"+@all ~* -@dangerous; +info ~*; +ping", "0 a string", "1 b hash", same},
		{"+@all ~a:* ~b:*", "0 a:1 string", "1 b:1 hash", same},
		{"+@all ~a:*", "0 a:1 string", "0 b:1 string", different},
		{"+@all ~a:*; +@all ~b:*", "0 a:1 string", "0 b:1 string", different},
		{"+@all ~a:* ~b:*; +@read %R~b:*", "0 a:1 string", "0 b:1 string", different},
		{"+@all ~*:a; +@all ~[bc]:?", "0 b:a string", "0 c:a string", same},
		{"+@all ~*:a; +@all ~[bc]:?", "0 b:a string", "0 d:a string", different},
		{`+@all ~a\*`, "0 a* string", "0 ab string", different},
		{"+@all ~* db=1,2", "1 a string", "2 b string", same},
		{"+@all ~* db=1,2", "1 a string", "0 a string", different},
		{"+@all ~a:* (+get ~b:*)", "0 a:1 string", "0 b:1 string", same},
		{"+@all ~a:* (+get ~b:*)", "0 a:1 hash", "0 b:1 hash", different},
		{"+get +set +del +expire ~*", "0 a string", "0 b hash", different},
		{"off +@all ~a:*", "0 a:1 string", "0 b:1 string", different},
		{"+@all %W~a:*", "0 a:1 string", "", blind},
		{"+@all %W~a:* %R~a:1", "0 a:2 string", "", blind},
		{"+@all %W~a:* %R~*", "0 a:1 string", "0 b string", same},
		{"+set %W~a:* (+get %R~a:*)", "0 a:1 string", "0 a:2 string", same},
		{"+lpush +llen +get ~*", "0 a list", "", blind},
		{"+hset +hincrby ~*", "0 a hash", "", blind},
		{"+restore +get ~*", "0 a zset", "", blind},
		{"+lpush +brpop ~*", "0 a list", "0 b list", same},
	} {
		us, _ := newTestUsers(t)
		for i, rules := range strings.Split(c.users, "; ") {
			merged, _ := mergeSelectors(strings.Fields(rules))
			makeUser(t, us, strconv.Itoa(i), merged...)
		}
		got := blind
		if first := audienceOf(us, c.first); first != codec.Blind {
			got = different
			if c.second != "" && first == audienceOf(us, c.second) {
				got = same
			}
		}
		if got != c.want {
			t.Errorf("%s: the audiences of %q and %q are %s, want %s", c.users, c.first, c.second, got, c.want)
		}
	}
}

func TestAudiencesFollowChanges(t *testing.T) {
	us, _ := newTestUsers(t)
	last := audienceOf(us, "0 a:1 string")
	expect := func(event string, changes bool) {
		t.Helper()
		now := audienceOf(us, "0 a:1 string")
		if (now != last) != changes {
			t.Errorf("%s: the audience has changed: %v, want %v", event, now != last, changes)
		}
		last = now
	}
	putRole := func(rules ...string) {
		role, err := us.NewRole("role", rules)
		testkit.NoError(t, err)
		us.PutRole(role)
	}
	makeUser(t, us, "admin", "+@all", "~*")
	if us.Audiences().Differ() {
		t.Error("an administrator makes the audiences differ")
	}
	makeUser(t, us, "app", "+@all", "~a:*", "~c:*")
	expect("a first reader", true)
	makeUser(t, us, "twin", "+@read", "%R~c:*", "%R~a:*")
	expect("another with the same rights to read", false)
	putRole("+@all", "~b:*")
	makeUser(t, us, "other", "role=role")
	expect("an unrelated user", false)
	putRole("+@all", "~a:*")
	expect("a change of its role", true)
	us.Delete("other")
	expect("its deletion", true)
	makeUser(t, us, "app", "resetkeys", "~a:*")
	expect("the loss of other keys, which the dictionary has seen", true)
}
