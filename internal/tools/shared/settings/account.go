package settings

import (
	"context"
	"errors"
	"slices"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/shared/remote"
)

// account is a user or a role. A role has only selectors.
type account struct {
	on, noPass bool
	hashes     []string   // sorted; each begins with "#"
	roles      []string   // the names of a user's roles
	selectors  []selector // the first one is the root
}

// selector is a set of permissions. A request needs one selector that allows all of it.
type selector struct {
	scope    []string // sorted; the rules for keys, channels and databases, and any that this package does not know
	commands []string // the rules for commands, in the order in which they apply
}

// readUsers fills in the users and roles, and the commands, without which their rules have no meaning.
func (s *Server) readUsers(ctx context.Context, conn *remote.Conn) error {
	replies, err := conn.DoAll(ctx,
		remote.Command{"ACL", "LIST"}, remote.Command{"COMMAND"}, remote.Command{"ACL", "CAT"})
	if err != nil {
		return err
	}
	if err := s.commands.read(ctx, conn, replies[1].Elems, replies[2].Texts()); err != nil {
		return err
	}
	clients, err := conn.Clients(ctx)
	if err != nil && !remote.Refused(err) {
		return err
	}
	for _, c := range clients {
		if strings.HasPrefix(c["name"], "sentinel-") {
			s.sentinels = union(s.sentinels, c["user"])
		}
	}
	return s.parseAccounts(replies[0].Texts())
}

// errUnreadable does not quote the line, which has password hashes.
var errUnreadable = errors.New("ACL LIST has a line of an unknown form")

// parseAccounts reads the lines of ACL LIST: "user" or "role", a name, and rules.
func (s *Server) parseAccounts(lines []string) error {
	s.aclList, s.users, s.roles = lines, map[string]*account{}, map[string]*account{}
	byKeyword := map[string]map[string]*account{"user": s.users, "role": s.roles}
	for _, line := range lines {
		words := strings.Split(line, " ") // names and patterns may contain Unicode's other spaces
		if len(words) < 3 || byKeyword[words[0]] == nil {
			return errUnreadable
		}
		a, err := parseAccount(words[2:])
		if err != nil {
			return err
		}
		byKeyword[words[0]][words[1]] = a
	}
	return nil
}

func parseAccount(words []string) (*account, error) {
	a := &account{selectors: []selector{{}}}
	for len(words) > 0 {
		if !strings.HasPrefix(words[0], "(") {
			a.add(words[0])
			words = words[1:]
			continue
		}
		// A pattern may end in a parenthesis too, but a selector's last rule is always for commands.
		last := slices.IndexFunc(words, func(word string) bool {
			return isCommandRule(strings.TrimPrefix(word, "(")) && strings.HasSuffix(word, ")")
		})
		if last < 0 {
			return nil, errUnreadable
		}
		a.selectors = append(a.selectors, parseSelector(strings.Join(words[:last+1], " ")))
		words = words[last+1:]
	}
	return a, nil
}

// parseSelector reads rules in parentheses. Sigrun quotes some of them there.
func parseSelector(text string) (s selector) {
	for word := range strings.SplitSeq(text[1:len(text)-1], " ") {
		if unquoted, ok := resp.AppendWords(nil, []byte(word)); ok && strings.HasPrefix(word, `"`) {
			word = string(unquoted[0])
		}
		s.add(word)
	}
	return s
}

func isCommandRule(rule string) bool {
	return strings.HasPrefix(rule, "+") || strings.HasPrefix(rule, "-")
}

func (a *account) add(rule string) {
	switch {
	case rule == "on" || rule == "off":
		a.on = rule == "on"
	case rule == "nopass":
		a.noPass = true
	case strings.HasPrefix(rule, "#"):
		a.hashes = union(a.hashes, rule)
	case strings.HasPrefix(rule, "role="):
		a.roles = union(a.roles, strings.Split(strings.TrimPrefix(rule, "role="), ",")...)
	default:
		a.selectors[0].add(rule)
	}
}

// withoutEffect are the rules that change no permission of a new user, and that only some versions list.
var withoutEffect = []string{"", "resetchannels", "alldbs", "sanitize-payload", "skip-sanitize-payload"}

func (s *selector) add(rule string) {
	switch {
	case slices.Contains(withoutEffect, rule):
	case isCommandRule(rule):
		s.commands = append(s.commands, strings.ToLower(rule))
	default:
		s.scope = union(s.scope, rule)
	}
}

// union returns a new sorted slice that has each element of set and more once.
func union(set []string, more ...string) []string {
	all := slices.Concat(set, more)
	slices.Sort(all)
	return slices.Compact(all)
}

// permissions returns the selectors of an account, and those of its roles.
func (s *Server) permissions(a *account) []selector {
	selectors := slices.Clone(a.selectors)
	for _, name := range a.roles {
		if role := s.roles[name]; role != nil {
			selectors = append(selectors, role.selectors...)
		}
	}
	return selectors
}

// unrestricted reports whether a user is enabled, and may do everything.
func (s *Server) unrestricted(user *account) bool {
	return user != nil && user.on && slices.ContainsFunc(s.permissions(user), func(s selector) bool {
		return slices.Equal(s.scope, []string{"&*", "~*"}) && slices.Equal(s.commands, []string{"+@all"})
	})
}

// isOpen reports whether a client gets in without logging in.
func (s *Server) isOpen() bool {
	if user := s.users[acl.DefaultName]; user != nil {
		return user.on && user.noPass
	}
	return s.login.User == acl.DefaultName && s.login.Password == ""
}

// rulesFor returns the arguments of ACL SETUSER that give a blank account the selectors.
func rulesFor(selectors []selector) (rules []string) {
	escape := strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace
	for i, s := range selectors {
		// Without resetchannels, acl-pubsub-default could open all channels.
		words := slices.Concat([]string{"resetchannels"}, s.scope, s.commands)
		if i == 0 {
			rules = words
			continue
		}
		for j, word := range words {
			if strings.ContainsAny(word, `"'`) {
				words[j] = `"` + escape(word) + `"`
			}
		}
		rules = append(rules, "("+strings.Join(words, " ")+")")
	}
	return rules
}
