package config

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"
)

// CONFIG REWRITE stores the default user's password twice: as requirepass, and as a hash in a "user default" line.
// When the two disagree at a later start, the operator has changed one of them, and the other is an old password. The
// same goes for two requirepass lines. This file works out which one is new.
//
// For that, a rewrite leaves a comment with the hashes of the passwords that it knew: first that of requirepass, then
// those in the files at the start, and those that have been replaced since. Other servers leave none, but their lines
// tell nearly as much. An ACL file is saved by itself, so ACL SAVE leaves a mark too if it needs one.

const (
	// passwordMark begins that comment.
	passwordMark = "# A new requirepass replaces the passwords of the default user. Not new:"
	// outsideTag precedes the hash of the password that a variable or an option has given.
	outsideTag = "given:"
	// maxReplaced bounds the replaced passwords in the comment.
	maxReplaced = 16
)

// passwordLines is what the config files say about requirepass.
type passwordLines struct {
	lines     []*line  // the requirepass lines of the files, in order
	known     []string // the hashes after passwordMark
	rewritten bool     // the main file has the signature of a rewrite
}

// passwordHistory is what a server knows about the order of the default user's passwords. All are hashes.
type passwordHistory struct {
	age     PasswordAge
	marked  []string // the comment of the last rewrite
	atStart []string // all values of requirepass at the start

	mu       sync.Mutex
	replaced []string // since the start, the latest last
}

// NoteReplacedPasswords takes the hashes of passwords that the default user is about to lose to a new requirepass.
func (s *Store) NoteReplacedPasswords(hashes []string) {
	h := &s.passwords
	h.mu.Lock()
	defer h.mu.Unlock()
	h.replaced = append(h.replaced, hashes...)
	h.replaced = h.replaced[max(len(h.replaced)-maxReplaced, 0):]
}

// knownPasswords returns the words of a passwordMark.
func (s *Store) knownPasswords() []string {
	h := &s.passwords
	h.mu.Lock()
	defer h.mu.Unlock()
	older := slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.atStart, h.replaced))))
	current := hashOf(s.String(RequirePass))
	return append([]string{current}, slices.DeleteFunc(older, func(hash string) bool { return hash == current })...)
}

// MarkForACLFile returns the mark for an ACL file whose default user has passwords with these hashes. It is "" if a
// start would find no conflict.
func (s *Store) MarkForACLFile(hashes []string) string {
	given := append([]string{hashOf(s.String(RequirePass))}, s.passwords.atStart...)
	given = slices.DeleteFunc(given, func(hash string) bool {
		return hash == hashOf("") || slices.Contains(hashes, strings.TrimPrefix(hash, outsideTag))
	})
	if len(given) == 0 || len(hashes) == 0 {
		return ""
	}
	return passwordMark + " " + strings.Join(slices.Compact(given), " ")
}

// AgeBesideACLFile compares the requirepass of the start with an ACL file, whose default user has these hashes.
func (s *Store) AgeBesideACLFile(mark string, hashes []string) PasswordAge {
	var saved passwordLines
	saved.noteComment(mark)
	own, marked := hashOf(s.String(RequirePass)), s.passwords.marked
	isOlder := slices.Contains(saved.known, own) || slices.Contains(saved.known, outsideTag+own)
	isNewer := len(marked) > 0 && marked[0] == own && !slices.ContainsFunc(hashes, func(hash string) bool {
		return !slices.Contains(marked[1:], hash)
	})
	switch {
	case isOlder == isNewer:
		return PasswordOfUnknownAge
	case isOlder:
		return PasswordIsOlder
	}
	return PasswordIsNewer
}

// noteComment takes what a rewrite has said in a comment of the main file.
func (p *passwordLines) noteComment(text string) {
	p.rewritten = p.rewritten || text == signature
	if hashes, ok := strings.CutPrefix(text, passwordMark); ok {
		p.known = strings.Fields(hashes)
	}
}

func hashOf(password string) string {
	sum := sha256.Sum256([]byte(password))
	return hex.EncodeToString(sum[:])
}

// PasswordAge says whether requirepass or the passwords in the default user's line were given last.
type PasswordAge int

// The values of PasswordAge.
const (
	PasswordOfUnknownAge PasswordAge = iota
	PasswordIsOlder                  // a rewrite knew this requirepass when it wrote the user's line
	PasswordIsNewer                  // requirepass was added or changed after that rewrite
)

// PasswordAge compares the requirepass of the start with the "user default" line.
func (s *Store) PasswordAge() PasswordAge { return s.passwords.age }

// settlePassword makes the newest requirepass line count, wherever it stands, and sets the PasswordAge.
func (l *loader) settlePassword() error {
	s, p := l.s, &l.passwords
	for _, ln := range p.lines {
		s.passwords.atStart = append(s.passwords.atStart, hashOf(ln.words[1]))
	}
	outside := outsideTag + hashOf(s.String(RequirePass))
	isOutside := s.IsGiven(RequirePass) && !l.setByFile()
	if isOutside {
		s.passwords.atStart = append(s.passwords.atStart, outside)
	}
	s.passwords.marked = p.known
	def := s.users.defined[subject{"user", "default"}]
	switch {
	case def.origin != fromMainFile || s.String(RequirePass) == "":
	case len(p.known) > 0:
		inEffect := func(ln *line) bool { return hashOf(ln.words[1]) == p.known[0] }
		if newest := l.newestPassword(p.known); newest != nil {
			l.usePassword(newest)
		} else if i := slices.IndexFunc(p.lines, inEffect); i >= 0 {
			l.usePassword(p.lines[i])
		}
		s.passwords.age = PasswordIsNewer
		if hashOf(s.String(RequirePass)) == p.known[0] || isOutside && slices.Contains(p.known, outside) {
			s.passwords.age = PasswordIsOlder
		}
	case p.rewritten:
		return l.settleUnmarkedPassword(hashesIn(s.directives.Users[def.index]))
	}
	return nil
}

// settleUnmarkedPassword is for a file whose rewrite left no passwordMark. Such a rewrite has written requirepass, if
// there was one, into the main file and in double quotes. hashes are those of the default user.
func (l *loader) settleUnmarkedPassword(hashes []string) error {
	written := slices.DeleteFunc(slices.Clone(l.passwords.lines), func(ln *line) bool {
		return ln.depth > 0 || !strings.HasSuffix(ln.text, `"`)
	})
	agrees := func(ln *line) bool { return slices.Contains(hashes, hashOf(ln.words[1])) }
	if len(hashes) == 0 || len(written) > 0 && !slices.ContainsFunc(written, agrees) {
		return nil // requirepass may be what ACL SETUSER had replaced
	}
	if newest := l.newestPassword(hashes); newest != nil {
		if newest.depth > 0 && l.setByFile() && agrees(l.lines[RequirePass]) {
			return l.wrong(newest, "CONFIG REWRITE has put another requirepass into "+l.s.file+
				", which overrides this one. Remove the line that has the old password.")
		}
		l.usePassword(newest)
	}
	if !slices.Contains(hashes, hashOf(l.s.String(RequirePass))) {
		l.s.passwords.age = PasswordIsNewer
	}
	return nil
}

// newestPassword returns the last requirepass line whose hash is not among known, or nil.
func (l *loader) newestPassword(known []string) *line {
	for _, ln := range slices.Backward(l.passwords.lines) {
		if ln.words[1] != "" && !slices.Contains(known, hashOf(ln.words[1])) {
			return ln
		}
	}
	return nil
}

// setByFile reports whether no variable or option overrides the requirepass of the files.
func (l *loader) setByFile() bool { return slices.Contains(l.passwords.lines, l.lines[RequirePass]) }

// usePassword lets ln take the place of the last requirepass line of the files.
func (l *loader) usePassword(ln *line) {
	if l.setByFile() && ln != l.lines[RequirePass] {
		l.s.publish(RequirePass, stored{str: ln.words[1]})
		l.s.inherit(RequirePass, false)
	}
}

// hashesIn returns the hashes of passwords among the rules of a user.
func hashesIn(rules []string) (hashes []string) {
	for _, rule := range rules {
		if hash, ok := strings.CutPrefix(rule, "#"); ok {
			hashes = append(hashes, hash)
		}
	}
	return hashes
}

// markPassword returns lines with the passwordMark before the "user default" line, if that has a password. With an ACL
// file there are no lines, and the mark is needed only after requirepass has replaced a password.
func (s *Store) markPassword(lines []RewriteLine) []RewriteLine {
	known := s.knownPasswords()
	mark := passwordMark + " " + strings.Join(known, " ")
	if s.String(ACLFile) != "" && len(known) > 1 {
		return append(lines, RewriteLine{Name: "user", Text: mark})
	}
	for i, l := range lines {
		if strings.HasPrefix(l.Text, "user default ") && len(hashesIn(strings.Fields(l.Text))) > 0 {
			lines[i].Text = mark + "\n" + l.Text
		}
	}
	return lines
}
