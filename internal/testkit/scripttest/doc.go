// Package scripttest plays scripts: text files of commands, with the replies that a real server (the peer) gave.
//
// By default a script is played against Sigrun, once in RESP2 and once in RESP3, and needs no peer. With
// SIGRUN_TESTS=all the peer must still give the recorded replies, too. To add a case, write only its commands, record
// the rest, and review the diff:
//
//	SIGRUN_TESTS=all go test ./internal/datatype/stringcmd -run TestScripts/set -rewrite
//
// # Steps
//
//	# A comment.
//	> SET k v NX           the connection "main" sends a command, and reads its reply
//	b> GET k               so does the connection "b"
//	b.send> BLPOP l 0      sends, and reads nothing
//	b.block> BLPOP l 0     sends, and waits until the server counts one more blocked client
//	b.read>                reads one reply or push message
//	b.raw> "PING\r\n"      sends the bytes as they are, and reads one reply
//	.read>                 a verb on the connection "main"
//	@wait 50               50 ms pass; a server has to wait them out, while a rig moves its clock
//
// [testkit.SplitArgs] splits the arguments. After the server has closed a connection, the next step opens a new one.
//
// # Recorded lines
//
// These follow their step, and -rewrite writes them:
//
//	*["a" "1"]                   the reply, as [testkit.Show] prints it; an indented line continues it
//	resp3 %["a" "1"]             the reply in RESP3, if it differs by more than the spelling of null
//	(closed)                     in place of a reply: the server closed the connection
//	log SET k v PXAT now+10000   a command that went into the AOF, with times relative to the step
//	event set:k expire:k         the keyspace events; those of another database end in @ and its number
//
// # Replies that vary
//
// You write these lines between a step and its reply:
//
//	unordered              the elements may come in any order
//	unordered pairs        so may the pairs of a map, or of the flat array that RESP2 has for one
//	varies id *_time       the values after these names may differ, but not their types; * matches any text
//	varies                 all values may differ, but not their types or their number
//	timed                  the integers are times in ms; a running clock may put them off by a second
//
// You may also replace any value of a recorded reply by ?, which matches everything. -rewrite keeps the lines that
// still match. For what these cannot say, give the [Suite] a [Rule].
//
// The peer's clock runs while a script is recorded, and that of a rig does not. So correct a new time by hand if it is
// a few milliseconds off, such as now+10001.
//
// # Intended differences
//
// The reason follows the peer's lines, and Sigrun's lines follow the reason. You write both. A lone resp3 line says
// that the replies in RESP2 agree.
//
//	> JSON.SET k $ '1 2'
//	+OK
//	! The peer drops text after the value.
//	-trailing characters at line 1 column 3
//
// # Directives
//
// These come before the first step:
//
//	@peer modules          who gives the replies: valkey (the default), modules (Valkey with those of Redis Stack),
//	                       redis-8.2, redis-8.8, or none if they are written by hand from a specification
//	@config hz 100         a setting for both servers
//	@effects               the script has log and event lines
//	@retry REASON          a delay can change the peer's replies, so it gets several tries, and only in `make test-all`;
//	                       @wait, timed and a time in a log line imply this
//
// Sigrun plays a script only once. A script in which a key must not expire too early therefore needs a rig.
package scripttest
