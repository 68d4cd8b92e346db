package member

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
)

// A setting or user can change in two ways: by a command, and in a member's files. The later change wins. This file has
// the arithmetic for that, files.go finds what has changed in the files, and delivery.go takes it to the leader.

// An item is what changes as a whole. Its name is one of these kinds, a blank, and the key in quorum.Shared.
const (
	settingItem = "setting"
	roleItem    = "role"
	// A user is three items. So a new password in a file brings back no rights that a command has taken away, and new
	// rights bring back no revoked password.
	stateItem     = "state"
	passwordsItem = "passwords"
	rightsItem    = "rights"
)

// userParts holds the words of a user's rules by kind of item.
type userParts map[string][]string

func splitUser(rules []byte) userParts {
	parts := userParts{stateItem: nil, passwordsItem: nil, rightsItem: nil}
	for word := range strings.SplitSeq(string(rules), " ") {
		kind := rightsItem
		switch {
		case word == "on", word == "off":
			kind = stateItem
		case word == "nopass", strings.HasPrefix(word, "#"):
			kind = passwordsItem
		}
		parts[kind] = append(parts[kind], word)
	}
	return parts
}

func (p userParts) join() []byte {
	return []byte(strings.Join(slices.Concat(p[stateItem], p[passwordsItem], p[rightsItem]), " "))
}

// isOpen reports whether rules let a user in without a password.
func isOpen(rules []byte) bool { return bytes.HasPrefix(rules, []byte("on nopass ")) }

// rolesWord begins the last word of the rules of a user who has roles.
const rolesWord = " role="

// rolesOf returns the roles that a user's rules assign.
func rolesOf(rules []byte) []string {
	if _, roles, found := strings.Cut(string(rules), rolesWord); found {
		return strings.Split(roles, ",")
	}
	return nil
}

// withoutRole returns a user's rules without a role that they assign.
func withoutRole(rules []byte, role string) []byte {
	rest, _, _ := strings.Cut(string(rules), rolesWord)
	if others := slices.DeleteFunc(rolesOf(rules), func(r string) bool { return r == role }); len(others) > 0 {
		rest += rolesWord + strings.Join(others, ",")
	}
	return []byte(rest)
}

// itemsOf returns the value of each item of s.
func itemsOf(s *quorum.Shared) map[string]string {
	items := map[string]string{}
	for name, value := range s.Settings {
		items[settingItem+" "+name] = string(value)
	}
	for name, rules := range s.Roles {
		if rules != nil {
			items[roleItem+" "+name] = string(rules)
		}
	}
	for key, rules := range s.Users {
		if rules == nil {
			continue
		}
		for kind, words := range splitUser(rules) {
			items[kind+" "+key] = strings.Join(words, " ")
		}
	}
	return items
}

// differingItems returns the items that only one of a and b has, or that they have with different values.
func differingItems(a, b map[string]string) (items []string) {
	for item, value := range a {
		if other, ok := b[item]; !ok || other != value {
			items = append(items, item)
		}
	}
	for item := range b {
		if _, ok := a[item]; !ok {
			items = append(items, item)
		}
	}
	return items
}

// datesOf returns quorum.Shared.Changed for a change of items. It is later than their last change in known, even if
// another member's clock is ahead.
func datesOf(items []string, known *quorum.Shared, now clock.UnixMilli) map[string]clock.UnixMilli {
	dates := map[string]clock.UnixMilli{}
	for _, item := range items {
		dates[item] = max(now, known.Changed[item]+1)
	}
	return dates
}

// dated returns a command's change with the dates of the items that it changes. inEffect has all users.
func dated(change, inEffect *quorum.Shared, now clock.UnixMilli) *quorum.Shared {
	before := inEffect.Merged(nil)
	clear(before.Settings) // a command means each setting that it names
	result := *change
	result.Changed = datesOf(differingItems(itemsOf(before), itemsOf(before.Merged(change))), inEffect, now)
	return &result
}

// withRevocations returns a dated change with the passwords that it replaces. inEffect has all users.
func withRevocations(change, inEffect *quorum.Shared) *quorum.Shared {
	const remembered = 8
	result := *change
	result.Revoked = map[string][]quorum.Revocation{}
	before, after := itemsOf(inEffect), itemsOf(inEffect.Merged(change))
	for item, date := range change.Changed {
		if strings.HasPrefix(item, passwordsItem+" ") && before[item] != "" && before[item] != after[item] {
			all := append(slices.Clip(inEffect.Revoked[item]), quorum.Revocation{Passwords: before[item], At: date})
			result.Revoked[item] = all[max(len(all)-remembered, 0):]
		}
	}
	return &result
}

// edits is what has changed in a member's files, and may have yet to reach the group. A value never changes.
type edits struct {
	Files quorum.Shared // all values of the files; Changed has the edited items
	// Since has, by edited item, since when the member had known the value before.
	Since map[string]clock.UnixMilli
	// MayOpen says that the files spell out what the default user needs. A password that has merely gone missing on one
	// member must not open the whole group.
	MayOpen bool
}

// against returns the change that makes shared follow the edits, or nil if there is none. It leaves out the items that
// have changed later, and those for which each member follows its own files anyway. e may be nil.
func (e *edits) against(shared *quorum.Shared) *quorum.Shared {
	if e == nil {
		return nil
	}
	next, dates := shared.Merged(nil), map[string]clock.UnixMilli{}
	for item, date := range e.Files.Changed {
		if date > shared.Changed[item] && !e.isOutdated(item, shared) {
			e.copyItem(next, item)
			dates[item] = date
		}
	}
	if key := userKey(acl.DefaultName); !e.MayOpen && isOpen(next.Users[key]) && !isOpen(shared.Users[key]) {
		next.Users[key] = shared.Users[key]
	}
	change := &quorum.Shared{
		Settings: differing(shared.Settings, next.Settings), Users: differing(shared.Users, next.Users),
		Roles: differing(shared.Roles, next.Roles), Changed: dates,
	}
	if len(change.Settings)+len(change.Users)+len(change.Roles) == 0 {
		return nil
	}
	for _, rules := range change.Users {
		for _, role := range rolesOf(rules) {
			if next.Roles[role] == nil && e.Files.Roles[role] != nil { // the role may be in these files alone
				change.Roles[role] = e.Files.Roles[role]
			}
		}
	}
	return change
}

// isOutdated reports whether the edit of an item only catches up with passwords that have been replaced in their turn.
// That happens to a member that was down during two changes.
func (e *edits) isOutdated(item string, shared *quorum.Shared) bool {
	return slices.ContainsFunc(shared.Revoked[item], func(r quorum.Revocation) bool {
		return r.At > e.Since[item] && r.Passwords == itemsOf(&e.Files)[item]
	})
}

// copyItem gives an item its value from the files, if s overrides that.
func (e *edits) copyItem(s *quorum.Shared, item string) {
	switch kind, key, _ := strings.Cut(item, " "); kind {
	case settingItem:
		value, known := e.Files.Settings[key]
		if _, isShared := s.Settings[key]; isShared && known {
			s.Settings[key] = value
		}
	case roleItem:
		if _, isShared := s.Roles[key]; isShared || s.AllUsers {
			e.copyRole(s, key)
		}
	default:
		own := e.Files.Users[key]
		switch rules, isShared := s.Users[key]; {
		case rules != nil && own != nil:
			parts := splitUser(rules)
			parts[kind] = splitUser(own)[kind]
			s.Users[key] = parts.join()
		case own != nil && kind != passwordsItem: // only a new password brings a deleted user back
		case isShared || s.AllUsers:
			s.Users[key] = own
		}
	}
}

// copyRole gives a role its rules from the files. If those have deleted it, its holders lose it, because rules that
// name an unknown role switch a user off. But it stays if a later command has given it to somebody.
func (e *edits) copyRole(s *quorum.Shared, role string) {
	if e.Files.Roles[role] == nil {
		holders := map[string][]byte{}
		for key, rules := range s.Users {
			if !slices.Contains(rolesOf(rules), role) {
				continue
			}
			if s.Changed[rightsItem+" "+key] >= e.Files.Changed[roleItem+" "+role] {
				return
			}
			holders[key] = withoutRole(rules, role)
		}
		maps.Copy(s.Users, holders)
	}
	s.Roles[role] = e.Files.Roles[role]
}

// differing returns the entries of after that before does not have.
func differing(before, after map[string][]byte) map[string][]byte {
	changed := maps.Clone(after)
	maps.DeleteFunc(changed, func(key string, value []byte) bool { return bytes.Equal(before[key], value) })
	return changed
}
