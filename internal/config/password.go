package config

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// CONFIG REWRITE stores the default user's password twice: as requirepass, and as a hash in a "user default" line.
// When the two disagree at a later start, the operator has changed one of them, and the other is an old password. The
// same goes for two requirepass lines. This file works out which one is new.
//
// For that, a rewrite leaves a comment with the hashes of the values of requirepass that it knew: first the one in
// effect, then those in the files at the start. Other servers leave none, but their lines tell nearly as much.

// passwordMark begins that comment.
const passwordMark = "# A new requirepass replaces the passwords of the default user. Not new:"

// passwordLines is what the config files say about requirepass.
type passwordLines struct {
	lines     []*line  // the requirepass lines of the files, in order
	known     []string // the hashes after passwordMark
	rewritten bool     // the main file has the signature of a rewrite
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
func (s *Store) PasswordAge() PasswordAge { return s.passwordAge }

// settlePassword makes the newest requirepass line count, wherever it stands, and sets the PasswordAge.
func (l *loader) settlePassword() error {
	s, p := l.s, &l.passwords
	for _, ln := range p.lines {
		s.filePasswords = append(s.filePasswords, hashOf(ln.words[1]))
	}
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
		s.passwordAge = PasswordIsNewer
		if hashOf(s.String(RequirePass)) == p.known[0] {
			s.passwordAge = PasswordIsOlder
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
		l.s.passwordAge = PasswordIsNewer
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

// markPassword adds the passwordMark to the "user default" line among lines, if that has a password.
func (s *Store) markPassword(lines []RewriteLine) {
	for i, l := range lines {
		if strings.HasPrefix(l.Text, "user default ") && len(hashesIn(strings.Fields(l.Text))) > 0 {
			known := slices.Concat([]string{passwordMark, hashOf(s.String(RequirePass))}, s.filePasswords)
			lines[i].Text = strings.Join(slices.Compact(known), " ") + "\n" + l.Text
		}
	}
}
