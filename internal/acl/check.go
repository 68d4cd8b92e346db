package acl

import (
	"bytes"
	"slices"
	"strings"

	"sigrun/internal/base/glob"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// Reason is why something was denied. If a user's selectors give different reasons, the
// greatest is reported.
type Reason uint8

// Reasons.
const (
	Granted Reason = iota
	DeniedDB
	DeniedCommand
	DeniedKey
	DeniedChannel
	DeniedAuth // a wrong password
	DeniedCert // a client certificate that names no enabled user
)

// Denial is the result of a permission check. Reason is Granted if the command is
// allowed. Otherwise Arg is the index of the offending argument, or 0 for the command
// itself.
type Denial struct {
	Reason Reason
	Arg    int
}

// Request is a command line to check.
type Request struct {
	Spec *command.Spec // must belong to the table passed to Commands.Bind
	Argv [][]byte      // must have passed the arity check
	DB   int           // the selected database
	// Keys is scratch space for the key positions. It grows as needed and is reused.
	Keys []command.KeyPos

	located bool // Keys has been filled in for this check
	dbs     [2]dbArg
}

// dbArg is a database that a command line names.
type dbArg struct {
	db  int
	arg int
}

// Check reports whether u may run r. It does not allocate once r.Keys has grown.
func (us *Users) Check(u *User, r *Request) (worst Denial) {
	if u.unrestricted {
		return Denial{}
	}
	r.located = false
	n := us.commands.ofTable[r.Spec.ID()]
	for _, s := range u.effective {
		d := us.checkSelector(s, n, r)
		if d.Reason == Granted {
			return d
		}
		if d.Reason > worst.Reason || d.Reason == worst.Reason && d.Arg > worst.Arg {
			worst = d
		}
	}
	return worst
}

func (us *Users) checkSelector(s *selector, n int32, r *Request) Denial {
	if !s.allDBs {
		if arg, ok := us.checkDBs(s, us.commands.scopes[n], r); !ok {
			return Denial{DeniedDB, arg}
		}
	}
	if !s.allCommands && !us.permitsCommand(s, n, r) {
		return Denial{DeniedCommand, 0}
	}
	if !s.allKeys {
		if arg := s.deniedKey(r); arg != 0 {
			return Denial{DeniedKey, arg}
		}
	}
	if !s.allChannels {
		if arg, ok := s.checkChannels(r); !ok {
			return Denial{DeniedChannel, arg}
		}
	}
	return Denial{}
}

// MayRun reports whether u may run a command with at least some arguments. name is the command's original full name,
// such as "client|tracking", even if it has been renamed.
func (us *Users) MayRun(u *User, name string) bool {
	n, found := us.commands.find(name)
	return found && slices.ContainsFunc(u.effective, func(s *selector) bool {
		return s.allCommands || s.permits(int32(n)) || len(s.firstArgs[n]) > 0
	})
}

// permitsCommand reports whether s allows the command of r, which has the number n.
func (us *Users) permitsCommand(s *selector, n int32, r *Request) bool {
	if r.Spec.Is(command.NoAuth) {
		return true
	}
	if len(r.Spec.Synonyms) > 0 && us.deniedUnderOtherName(s, r) {
		return false
	}
	return s.permits(n) || s.permitsFirstArg(int(n), r.Argv)
}

// deniedKey returns the index of the first key argument that s does not permit, or 0. If the keys form a simple range
// and need the same access, as in most commands, it does not build a list of their positions.
func (s *selector) deniedKey(r *Request) int {
	first, last, step, simple := r.Spec.Simple(len(r.Argv))
	sameFlags := len(r.Spec.Keys) <= 1 && r.Spec.GetKeys == nil
	if simple && sameFlags {
		for i := first; first > 0 && i <= last; i += step {
			if !s.permitsKey(r.Argv[i], accessOf(r.Spec.Keys[0].Flags)) {
				return i
			}
		}
		return 0
	}
	for _, k := range r.keys() {
		if !s.permitsKey(r.Argv[k.Index], accessOf(k.Flags)) {
			return k.Index
		}
	}
	return 0
}

// keys returns the key positions of the request. The handler gets its keys from the same function, so the two always
// agree. If the keys cannot be located, both see none.
func (r *Request) keys() []command.KeyPos {
	if !r.located {
		keys, err := r.Spec.AppendKeys(r.Argv, r.Keys[:0])
		if err != nil {
			keys = keys[:0]
		}
		r.Keys, r.located = keys, true
	}
	return r.Keys
}

func (s *selector) permitsFirstArg(n int, argv [][]byte) bool {
	allowed := s.firstArgs[n]
	if len(allowed) == 0 || len(argv) < 2 {
		return false
	}
	for _, a := range allowed {
		if command.Is(argv[1], a) {
			return true
		}
	}
	return false
}

// accessOf converts the flags of a key specification to the permissions that they require.
func accessOf(flags command.KeyFlag) (a access) {
	if flags&command.KeyAccess != 0 {
		a = reads
	}
	if flags&(command.KeyInsert|command.KeyUpdate|command.KeyDelete) != 0 {
		a |= writes
	}
	return a
}

func (s *selector) permitsKey(key []byte, a access) bool {
	if s.allKeys {
		return true
	}
	for i := range s.keys {
		k := &s.keys[i]
		if k.access&a == a && k.matches(key) {
			return true
		}
	}
	return false
}

// ReadsAllKeys reports whether u may run r and, with the same selector, read every key.
// SORT needs this, because it reads keys that its arguments do not name.
func (us *Users) ReadsAllKeys(u *User, r *Request) bool {
	return us.grantedBy(u, r, (*selector).readsAll)
}

// MayUsePrefixes reports whether one selector of u permits r and can read all keys with these prefixes. If write is
// set, the selector must be able to write them too.
func (us *Users) MayUsePrefixes(u *User, r *Request, prefixes []string, write bool) bool {
	return us.grantedBy(u, r, func(s *selector) bool {
		return s.allKeys || !slices.ContainsFunc(prefixes, func(prefix string) bool {
			return !slices.ContainsFunc(s.keys, func(k keyPattern) bool { return k.covers(prefix, write) })
		})
	})
}

// MayUseKey reports whether a selector of u permits r and also lets it read key, or with write
// change it.
func (us *Users) MayUseKey(u *User, r *Request, key []byte, write bool) bool {
	needed := reads
	if write {
		needed = writes
	}
	return us.grantedBy(u, r, func(s *selector) bool { return s.permitsKey(key, needed) })
}

// ReadablePatterns returns the glob patterns of the keys that u may read with r. Call it only if u cannot read all
// keys.
func (us *Users) ReadablePatterns(u *User, r *Request) (patterns []string) {
	for _, s := range u.effective {
		if !us.grantedBy(u, r, func(other *selector) bool { return other == s }) {
			continue
		}
		for _, k := range s.keys {
			if k.access&reads != 0 {
				patterns = append(patterns, string(k.text))
			}
		}
	}
	return patterns
}

// covers reports whether k matches the prefix and ends in a star that is sure to be a wildcard.
func (k keyPattern) covers(prefix string, write bool) bool {
	text := string(k.text)
	open := strings.HasSuffix(text, "*") && !strings.HasSuffix(text, `\*`) && !strings.Contains(text, "[")
	permits := k.access&reads != 0 && (!write || k.access&writes != 0)
	return open && permits && (text == "*" || glob.Match(k.text, []byte(prefix)))
}

// grantedBy reports whether u has a selector that satisfies suits and permits r.
func (us *Users) grantedBy(u *User, r *Request, suits func(*selector) bool) bool {
	if u.unrestricted {
		return true
	}
	r.located = false
	n := us.commands.ofTable[r.Spec.ID()]
	return slices.ContainsFunc(u.effective, func(s *selector) bool {
		return suits(s) && us.checkSelector(s, n, r).Reason == Granted
	})
}

func (s *selector) readsAll() bool {
	return s.allKeys || slices.ContainsFunc(s.keys, func(k keyPattern) bool {
		return k.access&reads != 0 && string(k.text) == "*"
	})
}

// PermitsChannel reports whether u may use a channel or, if it is a pattern, just
// that pattern.
func (u *User) PermitsChannel(channel []byte, pattern bool) bool {
	return slices.ContainsFunc(u.effective, func(s *selector) bool { return s.permitsChannel(channel, pattern) })
}

func (s *selector) permitsChannel(channel []byte, pattern bool) bool {
	if s.allChannels {
		return true
	}
	for _, c := range s.channels {
		if pattern && bytes.Equal(c, channel) || !pattern && glob.Match(c, channel) {
			return true
		}
	}
	return false
}

// channelArgs tells which arguments of a command are channels.
type channelArgs struct {
	pattern bool
	all     bool // every argument is a channel, not just the first
}

// channelCommands are the commands that need channel permissions. Unsubscribing needs none.
var channelCommands = map[string]channelArgs{
	"publish":    {},
	"spublish":   {},
	"subscribe":  {all: true},
	"ssubscribe": {all: true},
	"psubscribe": {all: true, pattern: true},
}

func (s *selector) checkChannels(r *Request) (arg int, ok bool) {
	if r.Spec.Categories&command.CatPubSub == 0 {
		return 0, true
	}
	c, found := channelCommands[r.Spec.Name]
	if !found {
		return 0, true
	}
	for i := 1; i < len(r.Argv) && (c.all || i == 1); i++ {
		if !s.permitsChannel(r.Argv[i], c.pattern) {
			return i, false
		}
	}
	return 0, true
}

func (s *selector) permitsDB(db int) bool {
	_, found := slices.BinarySearch(s.dbs, int32(db))
	return found
}

// checkDBs reports whether s, which is limited to some databases, permits all that r needs. If not, arg is the index of
// the argument that names the denied database, or 0 if no argument does.
func (us *Users) checkDBs(s *selector, of scope, r *Request) (arg int, ok bool) {
	switch of {
	case noDB:
		return 0, true
	case execDB:
		return 0, len(r.keys()) == 0 || s.permitsDB(r.DB)
	case everyDB:
		for db := range us.opt.Databases {
			if !s.permitsDB(db) {
				return 0, false
			}
		}
		return 0, true
	}
	for _, d := range us.namedDBs(of, r) {
		if !s.permitsDB(d.db) {
			return d.arg, false
		}
	}
	return 0, of == selectDB || of == swapDB || s.permitsDB(r.DB)
}

// namedDBs returns the databases named in the arguments of r. It returns none for invalid arguments, because the
// command will fail anyway.
func (us *Users) namedDBs(of scope, r *Request) []dbArg {
	switch of {
	case selectDB:
		return us.dbArgs(r, 1)
	case moveDB:
		return us.dbArgs(r, 2)
	case swapDB:
		return us.dbArgs(r, 1, 2)
	case copyDB:
		return us.copyDBs(r)
	}
	return nil
}

// Target returns the database that r puts its key into: r.DB, unless it is a MOVE or COPY that names another.
func (us *Users) Target(r *Request) int {
	if of := namedDBs[r.Spec.Name]; of == moveDB || of == copyDB {
		if named := us.namedDBs(of, r); len(named) > 0 {
			return named[len(named)-1].db
		}
	}
	return r.DB
}

func (us *Users) dbArgs(r *Request, args ...int) []dbArg {
	named := r.dbs[:0]
	for _, i := range args {
		db, ok := us.parseDB(r.Argv[i])
		if !ok {
			return nil
		}
		named = append(named, dbArg{db, i})
	}
	return named
}

// copyDBs returns the databases in the DB options of COPY. Only the last takes effect, but all must be allowed.
func (us *Users) copyDBs(r *Request) []dbArg {
	named := r.dbs[:0]
	for i := 3; i < len(r.Argv); i++ {
		switch {
		case command.Is(r.Argv[i], "replace"):
		case command.Is(r.Argv[i], "db") && i+1 < len(r.Argv):
			i++
			db, ok := us.parseDB(r.Argv[i])
			if !ok {
				return nil
			}
			named = append(named, dbArg{db, i})
		default:
			return nil
		}
	}
	return named
}

// parseDB parses a database number the way SELECT does.
func (us *Users) parseDB(arg []byte) (db int, ok bool) {
	n, ok := num.ParseInt(arg)
	return int(n), ok && n >= 0 && n < int64(us.opt.Databases)
}

// deniedUnderOtherName reports whether s explicitly denies a command for which r is a synonym.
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

// deniesLast reports whether s has a rule "-denied" with no rule "+other" after it. Only rules that name a command
// count: one that is merely not allowed says nothing about its synonyms.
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
