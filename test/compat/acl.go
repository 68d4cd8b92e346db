package compat

import (
	"maps"
	"slices"
	"strings"

	"sigrun/internal/testkit"
)

// The default user is left as it is: the connections of the test are that one's
// when a stream begins.
var aclKinds = map[string]*kind{
	"someone": {plain: "alice", usual: []string{"alice", "bob"}, odd: []string{"", "a b", "carl\x00", "nobody"}},
	"secret":  {plain: "x", usual: []string{"x"}, odd: []string{"", "y"}},
	"order":   {plain: "nosort", usual: []string{"nosort", "a*"}, odd: []string{""}},
	"look":    {plain: "#", usual: []string{"#", "k:*"}, odd: []string{""}},
	"rule": {plain: "on", usual: []string{
		"on", "nopass", "+@all", "~*", "&*", "on", "nopass", "+@all", "~*", // or hardly anything would be allowed
		"off", "resetpass", ">x", "<x", ">", "#" + hashOfX, "!" + hashOfX,
		"~a", "~k:*", "%R~*", "%W~b", "%RW~c", "%R~k:?", "%wr~[a-d]", "resetkeys", "allkeys",
		"&a", "&k:*", "allchannels", "resetchannels",
		"-@all", "+@read", "-@write", "+@write", "-@dangerous", "+@keyspace",
		"-@keyspace", "-@string", "+@connection", "+@transaction",
		"allcommands", "nocommands", "+get", "-get", "+set", "-set",
		"+config", "-config", "+config|get", "-config|get", "+client|id",
		"-client", "+select|1", "-select", "+copy", "-sort", "+object|encoding",
		"alldbs", "resetdbs", "db=0", "db=0,1", "db=9,3,3", "reset",
		"clearselectors", "sanitize-payload", "skip-sanitize-payload",
		"(+get ~a)", "(~* +@all db=1)", "(%R~* +@read &x)", "(+set", "~b)", "()",
	}, odd: []string{
		"", " ", "%Q~a", "%RR~a", "~", "~a b", "~a\x00", "&", "&a b", "(",
		")", "( )", "(on)", "((+get))", "(+get +nope)", "(\"+get\")",
		"+", "-", "+@", "-@", "@all", "+@nope", "+nope", "-nope", "+get|", "+get|x",
		"-get|x", "+config|", "+config|nope", "+config|get|x", "+get|x|y",
		"db=", "db=x", "db=-1", "db=1,", "db=2147483648", "db=1,,2", "db= 1",
		"db=1 ", "DB=1", "ALLDBS", "+GET", "-@READ", "+CONFIG|GET", "ON",
		"#abc", "!abc", "#" + strings.ToUpper(hashOfX), "<nope", "on\x00off", "junk", "RESET", "\xff",
	}},
}

// hashOfX is the hash of the password "x".
const hashOfX = "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"

// aclGroup is users, and commands that some of them may not run. What a password
// may be is random; so is what is denied.
var aclGroup = func() *group {
	maps.Copy(kinds, aclKinds)
	g := &group{
		name: "acl", clients: 3,
		opening: [][]string{{"ACL", "DELUSER", "alice", "bob", "nobody", ""}, {"ACL", "LOG", "RESET"}},
	}
	g.commands = parseCommands(`
		ACL SETUSER someone rule...
		ACL SETUSER someone ON NOPASS rule...
		ACL SETUSER someone ON NOPASS ALLCOMMANDS ALLKEYS rule
		ACL SETUSER someone rule
		ACL DELUSER someone...
		ACL GETUSER someone
		ACL LIST
		ACL USERS
		ACL WHOAMI
		ACL LOG [(RESET|count)]
		ACL GENPASS [count]
		ACL DRYRUN someone GET key
		ACL DRYRUN someone COPY key key [DB db]
		ACL DRYRUN someone (SELECT db|SWAPDB db db|FLUSHALL|MSET key value key value|MGET key key|PING|CLIENT ID|KEYS key)
		AUTH someone password
		AUTH someone secret
		HELLO protover AUTH someone secret
	`)
	g.beside = parseCommands(`
		AUTH someone secret
		RESET
		GET key
		SET key value [GET]
		MGET key...
		MSET key value key value
		DEL key...
		COPY key key [DB db]
		MOVE key db
		SELECT db
		SWAPDB db db
		RPUSH key int
		SORT key [BY order] [GET look] [STORE key]
		SORT_RO key [BY order]
		CONFIG GET setting
		CLIENT ID
		OBJECT ENCODING key
		EXISTS key
		DBSIZE
		RANDOMKEY
		FLUSHDB
		MULTI
		EXEC
		DISCARD
		WATCH key
		PING
	`)
	return g
}()

// sameDenials compares ACL LOG: the same entries in the same order, but for their
// numbers, their times, and of the client what CLIENT LIST may tell differently.
func sameDenials(peer, ours testkit.Reply) bool {
	return sameTree(maskDenials(peer), maskDenials(ours))
}

func maskDenials(r testkit.Reply) testkit.Reply {
	r.Elems = slices.Clone(r.Elems)
	for i, entry := range r.Elems {
		fields := slices.Clone(entry.Elems)
		for j := 0; j+1 < len(fields); j += 2 {
			v := &fields[j+1]
			switch fields[j].Text {
			case "age-seconds", "entry-id", "timestamp-created", "timestamp-last-updated":
				v.Text = "*"
			case "client-info":
				v.Text = clientFields.ReplaceAllString(v.Text, "$1=*")
			}
		}
		r.Elems[i].Elems = fields
	}
	return r
}
