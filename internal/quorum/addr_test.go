package quorum

import (
	"strings"
	"testing"
)

func TestParseAddr(t *testing.T) {
	for _, c := range []struct {
		text       string
		want       Addr
		says, link string
	}{
		{"10.0.0.1:6379", Addr{"10.0.0.1", 6379, 16379}, "10.0.0.1:6379", "10.0.0.1:16379"},
		{"DB-0.Example:1@2", Addr{"db-0.example", 1, 2}, "db-0.example:1@2", "db-0.example:2"},
		{"a:6379@16379", Addr{"a", 6379, 16379}, "a:6379", "a:16379"},
		{"a:55535", Addr{"a", 55535, 65535}, "a:55535", "a:65535"},
		{"[fe80::1%eth0]:65535@1", Addr{"fe80::1%eth0", 65535, 1}, "[fe80::1%eth0]:65535@1", "[fe80::1%eth0]:1"},
	} {
		got, err := ParseAddr(c.text)
		if err != nil || got != c.want || got.String() != c.says || got.Link() != c.link {
			t.Errorf("ParseAddr(%q) = %#v (%s, link %s), %v, want %#v (%s, link %s)",
				c.text, got, got, got.Link(), err, c.want, c.says, c.link)
		}
	}
}

func TestParseAddrRefuses(t *testing.T) {
	for reason, texts := range map[string][]string{
		"not of the form": {"", "a", ":1", "::1:6379", "a,b:1", "a b:1", "a\nb:1", strings.Repeat("a", 254) + ":1"},
		"from 1 to 65535": {"a:", "a:0", "a:-1", "a:+1", "a:65536", "a:redis", "a:1@", "a:1@0", "a:1@2@3"},
		"too high":        {"a:55536"},
		"the same port":   {"a:1@1"},
	} {
		for _, text := range texts {
			if got, err := ParseAddr(text); err == nil || !strings.Contains(err.Error(), reason) {
				t.Errorf("%q: got %v and %v, want an error with %q", text, got, err, reason)
			}
		}
	}
}

func TestZeroAddrIsEmpty(t *testing.T) {
	if a := (Addr{}); !a.IsZero() || a.String() != "" || a.Client() != "" {
		t.Errorf("zero Addr: IsZero = %v, String = %q, Client = %q, want true and empty", a.IsZero(), a, a.Client())
	}
}

func TestParseMembers(t *testing.T) {
	for list, valid := range map[string]bool{
		"a:1 b:1 a:2":                     true,
		"a:1 b:1 c:1 d:1 e:1 f:1 g:1":     true,
		"a:1 b:1 c:1 d:1 e:1 f:1 g:1 h:1": false,
		"a:1 b":                           false,
		"a:1 A:1@5":                       false,
		"a:1@5 a:2@5":                     false,
		"a:1 a:10001":                     false,
		"a:10001 a:1":                     false,
	} {
		got, err := ParseMembers(strings.Fields(list))
		if (err == nil) != valid || valid && joinAddrs(got) != list {
			t.Errorf("ParseMembers(%q) = %v, %v, want valid = %v and the same list", list, got, err, valid)
		}
	}
}
