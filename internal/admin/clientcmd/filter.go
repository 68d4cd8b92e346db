package clientcmd

import (
	"bytes"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

// test reports whether a connection meets one condition of a filter. value is the argument of the condition's option.
type test func(s *session.Session, value []byte) bool

// filter holds the conditions of CLIENT LIST or CLIENT KILL. A connection must meet all of them.
type filter struct {
	conditions []condition
	byID       bool             // the ID option was given; without arguments, it matches nobody
	ids        []uint64         // arguments of the ID option, ascending and distinct
	notIDs     []uint64         // arguments of the NOT-ID option, ascending
	skip       *session.Session // the caller's session with SKIPME yes, otherwise nil
}

// condition is one of the options in a filter.
type condition struct {
	word  string
	not   bool // the option has the prefix NOT-
	fits  test
	value []byte // a view of the request
}

// candidates returns the sessions that may match, apart from the link to a primary. The caller owns the slice.
func (f *filter) candidates(all *session.Registry) (found []*session.Session) {
	if !f.byID {
		return all.Snapshot()
	}
	for _, id := range f.ids {
		if s := all.Find(id); s != nil {
			found = append(found, s)
		}
	}
	return found
}

func (f *filter) matches(s *session.Session) bool {
	if s == f.skip {
		return false
	}
	isWanted := !f.byID || hasID(f.ids, s)
	isExcluded := hasID(f.notIDs, s)
	if !isWanted || isExcluded {
		return false
	}
	for _, c := range f.conditions {
		if c.fits(s, c.value) == c.not {
			return false
		}
	}
	return true
}

// hasID reports whether the ID of s is among ids, which are ascending.
func hasID(ids []uint64, s *session.Session) bool {
	_, found := slices.BinarySearch(ids, s.ID)
	return found
}

// option describes a filter option, such as ADDR. word is its keyword in lower case.
type option struct {
	word string
	// negatable is set if the option can be negated with the prefix NOT-.
	negatable bool
	// parse makes the condition from the option's value. label names the option
	// in errors.
	parse func(c *command.Ctx, value []byte, label label) (test, error)
}

// label names a filter option in error messages, with the prefix NOT- if it is negated.
type label struct{ not bool }

// of returns the option's name for errors about its value.
func (l label) of(word string) string {
	if l.not {
		return "NOT-" + word
	}
	return word
}

// filterName returns the phrase by which error messages refer to the FLAGS or CAPA filter.
func (l label) filterName(word string) string {
	if l.not {
		return "the NOT-" + word + " filter"
	}
	return "the provided filter"
}

// options lists the filter options, except ID (which takes several values) and SKIPME.
var options = []option{
	{"type", true, byType},
	{"user", true, byUser},
	{"addr", true, byAny(hasAddr)},
	{"laddr", true, byAny(hasLocalAddr)},
	{"name", true, byWord(func(s *session.Session) string { return s.Name })},
	{"lib-name", true, byWord(func(s *session.Session) string { return s.Library.Name })},
	{"lib-ver", true, byWord(func(s *session.Session) string { return s.Library.Version })},
	{"ip", true, byWord(ipOf)},
	{"flags", true, byFlags},
	{"capa", true, byCapa},
	{"db", true, byDB},
	{"maxage", false, byAge("maxage", func(s *session.Session) clock.UnixMilli { return s.Created })},
	{"idle", false, byAge("idle", func(s *session.Session) clock.UnixMilli { return s.Active })},
}

// parseFilter reads the options that follow the subcommand.
func parseFilter(c *command.Ctx, skipMe bool) (f filter, err error) {
	argv := c.Argv[2:]
	for len(argv) > 0 {
		word, not := cutNot(argv[0])
		used := 2
		switch {
		case command.Is(word, "id") && not:
			f.notIDs, used, err = parseIDs(f.notIDs, argv[1:])
		case command.Is(word, "id"):
			f.byID = true
			f.ids, used, err = parseIDs(f.ids, argv[1:])
		case len(argv) == 1:
			err = command.ErrSyntax
		case command.Is(word, "skipme") && !not:
			skipMe, err = parseYesNo(argv[1])
		default:
			err = f.parseOption(c, word, not, argv[1])
		}
		if err != nil {
			return filter{}, err
		}
		argv = argv[used:]
	}
	slices.Sort(f.ids)
	slices.Sort(f.notIDs)
	f.ids = slices.Compact(f.ids)
	if skipMe {
		f.skip = exec.SessionOf(c)
	}
	return f, nil
}

// cutNot takes NOT- off the beginning of word.
func cutNot(word []byte) (rest []byte, not bool) {
	if len(word) > 4 && command.Is(word[:4], "not-") {
		return word[4:], true
	}
	return word, false
}

func (f *filter) parseOption(c *command.Ctx, word []byte, not bool, value []byte) error {
	for _, o := range options {
		if !command.Is(word, o.word) || not && !o.negatable {
			continue
		}
		fits, err := o.parse(c, value, label{not})
		if err != nil {
			return err
		}
		overridden := func(earlier condition) bool { return earlier.word == o.word && earlier.not == not }
		f.conditions = append(slices.DeleteFunc(f.conditions, overridden), condition{o.word, not, fits, value})
		return nil
	}
	return command.ErrSyntax
}

// parseIDs appends the zero or more client IDs at the start of argv to ids. It also returns the number of arguments
// consumed, including the option's name.
func parseIDs(ids []uint64, argv [][]byte) ([]uint64, int, error) {
	n := 0
	for ; n < len(argv); n++ {
		id, ok := num.ParseInt(argv[n])
		if !ok {
			break
		}
		if id < 1 {
			return nil, 0, command.ReplyError("ERR client-id should be greater than 0")
		}
		ids = append(ids, uint64(id))
	}
	return ids, n + 1, nil
}

func parseYesNo(word []byte) (bool, error) {
	switch {
	case command.Is(word, "yes"):
		return true, nil
	case command.Is(word, "no"):
		return false, nil
	}
	return false, command.ErrSyntax
}

// clientTypes maps the values of the TYPE filter to client-output-buffer-limit classes. The link to a primary has no
// class.
var clientTypes = map[string][]config.ClientClass{
	"normal": {config.NormalClient}, "pubsub": {config.PubSubClient},
	"replica": {config.ReplicaClient}, "slave": {config.ReplicaClient}, "primary": nil, "master": nil,
}

func byType(_ *command.Ctx, value []byte, _ label) (test, error) {
	classes, known := clientTypes[strings.ToLower(string(value))]
	if !known {
		return nil, command.ReplyError("ERR Unknown client type '" + string(value) + "'")
	}
	return func(s *session.Session, _ []byte) bool {
		if s.Is(session.Primary) {
			return classes == nil
		}
		return slices.Contains(classes, s.Class())
	}, nil
}

func byUser(c *command.Ctx, value []byte, _ label) (test, error) {
	u := exec.EngineOf(c).ACL.Get(string(value))
	if u == nil {
		return nil, command.ReplyError("ERR No such user '" + string(value) + "'")
	}
	return func(s *session.Session, _ []byte) bool { return s.User() == u && !s.Is(session.Primary) }, nil
}

// byAny returns the parser of a filter that accepts any value.
func byAny(fits test) func(*command.Ctx, []byte, label) (test, error) {
	return func(*command.Ctx, []byte, label) (test, error) { return fits, nil }
}

// hasAddr reports whether s.Addr() is want, without allocating a string for each client.
func hasAddr(s *session.Session, want []byte) bool {
	if s.Conn == nil || !s.Conn.Socket().Remote().IsValid() {
		return s.Addr() == string(want)
	}
	var room [64]byte
	return bytes.Equal(s.Conn.Socket().Remote().AppendTo(room[:0]), want)
}

func hasLocalAddr(s *session.Session, want []byte) bool { return s.LocalAddr() == string(want) }

// byWord returns the parser of an exact-match filter on an optional attribute, such as the client's name. A client
// without the attribute never matches, not even the empty string.
func byWord(get func(s *session.Session) string) func(*command.Ctx, []byte, label) (test, error) {
	return byAny(func(s *session.Session, want []byte) bool { return len(want) > 0 && get(s) == string(want) })
}

// ipOf returns the client's IP address, or "" if it has none, as on a Unix socket.
func ipOf(s *session.Session) string {
	if a, err := netip.ParseAddrPort(s.Addr()); err == nil {
		return a.Addr().String()
	}
	return ""
}

// knownFlags are the letters that the FLAGS filter accepts, including some that Sigrun never sets.
const knownFlags = "ABEIMNOPRSTUbcdeirtux"

// byFlags parses the FLAGS filter, which matches clients that have all of the given flags.
func byFlags(_ *command.Ctx, value []byte, l label) (test, error) {
	if !containsAll([]byte(knownFlags), value) {
		return nil, command.ReplyError("ERR Unknown flags found in " + l.filterName("FLAGS") + ": " + string(value))
	}
	return func(s *session.Session, want []byte) bool { return containsAll(s.AppendFlags(nil), want) }, nil
}

func containsAll(have, want []byte) bool {
	for _, b := range want {
		if bytes.IndexByte(have, b) < 0 {
			return false
		}
	}
	return true
}

// byCapa parses the CAPA filter, which matches clients that have the given capabilities. The only capability is
// "redirect".
func byCapa(_ *command.Ctx, value []byte, l label) (test, error) {
	if !containsAll([]byte{session.CapaRedirect}, value) {
		return nil, command.ReplyError("ERR Unknown capa found in " + l.filterName("CAPA") + ": " + string(value))
	}
	return func(s *session.Session, want []byte) bool { return len(want) == 0 || s.Capa() != "" }, nil
}

func byDB(c *command.Ctx, value []byte, l label) (test, error) {
	db, ok := num.ParseInt(value)
	last := int64(c.Tx.Keyspace().Databases()) - 1
	switch {
	case !ok || int64(int32(db)) != db:
		return nil, command.ReplyError("ERR " + l.of("DB") + " is not an integer or out of range")
	case db < 0 || db > last:
		return nil, command.ReplyError("ERR " + l.of("DB") + " number should be between 0 and " +
			strconv.FormatInt(last, 10))
	}
	return func(s *session.Session, _ []byte) bool { return int64(s.DB) == db }, nil
}

// byAge returns the parser of the MAXAGE or IDLE filter. It matches if the time that since returns is at least the
// given number of seconds ago.
func byAge(
	word string, since func(s *session.Session) clock.UnixMilli,
) func(*command.Ctx, []byte, label) (test, error) {
	return func(c *command.Ctx, value []byte, _ label) (test, error) {
		least, ok := num.ParseInt(value)
		switch {
		case !ok:
			return nil, command.ReplyError("ERR " + word + " is not an integer or out of range")
		case least < 1:
			return nil, command.ReplyError("ERR " + word + " should be greater than 0")
		}
		now := c.Now()
		return func(s *session.Session, _ []byte) bool {
			return max(now.MillisSince(since(s)), 0)/1000 >= least
		}, nil
	}
}
