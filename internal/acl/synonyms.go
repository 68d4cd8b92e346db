package acl

import (
	"slices"
	"strings"

	"sigrun/internal/command"
)

// deniedUnderOtherName reports whether a rule of s denies what r does under another name.
func (us *Users) deniedUnderOtherName(s *selector, r *Request) bool {
	for _, same := range r.Spec.Synonyms {
		applies := same.Arg == 0 || same.Arg < len(r.Argv) && command.Is(r.Argv[same.Arg], same.Word)
		n, known := us.commands.find(same.Of)
		if applies && known && !s.permits(int32(n)) && s.deniesLast(same.Of, r.Spec.Name) {
			return true
		}
	}
	return false
}

// deniesLast reports whether a rule denies the command denied by its name, and no later rule allows
// the command other by its name. A command that is merely not allowed says nothing about its synonyms.
func (s *selector) deniesLast(denied, other string) bool {
	container, _, _ := strings.Cut(denied, "|")
	for _, rule := range slices.Backward(s.rules) {
		name := rule[1:]
		if rule[0] == '-' && (name == denied || name == container) {
			return true
		}
		allowedName, _, _ := strings.Cut(name, "|")
		if rule[0] == '+' && allowedName == other {
			return false
		}
	}
	return false
}
