package compat

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The tests of this file are about the commands and options that came after Valkey 9.1.

// TestNewerForms wants each example to differ, and to be excused.
func TestNewerForms(t *testing.T) {
	p := startPair(t, testkit.StartSigrun)
	for _, f := range newerForms {
		st := stream{proto: 2, steps: inTransaction([]step{call(strings.Fields(f.example)...)})}
		if peer, ours := p.play(st, 1); diffTranscripts(st, peer, ours).text == "" {
			t.Errorf("%s: want a difference, but the servers agree on\n%s", f.why, st)
		}
		report(t, p.compare(st, 1))
	}
}

// redisGroups have what Redis 8.8 can confirm.
var redisGroups = []*group{
	{name: "string", commands: parseCommands(`
		SET key value (IFEQ|IFNE) value [GET] [EX ttl|PXAT at-ms|KEEPTTL]
		SET key value (IFDEQ|IFDNE) digest [GET] [EX ttl|PXAT at-ms|KEEPTTL]
		SET key value [NX|IFEQ value|IFNE value] [IFNE value|IFDNE digest]
		DIGEST key
		DELEX key [IFEQ value|IFNE value|IFDEQ digest|IFDNE digest]
	`), beside: parseCommands(`
		SET key value
		SET key value EX ttl
		RPUSH key 1
		TTL key
	`)},
	{name: "increx", commands: parseCommands(`
		INCREX key [BYINT amount] [LBOUND amount] [UBOUND amount] [SATURATE]
		INCREX key [BYINT amount] [UBOUND amount] [SATURATE] [EX ttl|PX ttl-ms|EXAT at|PXAT past|PERSIST] [ENX]
		INCREX key BYFLOAT real [LBOUND real] [UBOUND real] [SATURATE] [EX ttl|PERSIST]
	`), beside: parseCommands(`
		SET key amount
		SET key real
		SET key value EX ttl
		TTL key
	`)},
	{name: "bitop", commands: parseCommands(`
		BITOP (DIFF|DIFF1|ANDOR|ONE) key key...
		BITOP (DIFF|DIFF1|ANDOR|ONE) key key key...
	`), beside: parseCommands(`
		MSET key bitmap key bitmap key value
		SADD key 1
	`)},
	{name: "count", commands: parseCommands(`
		ZUNION 3 key key key [WEIGHTS int int float] AGGREGATE COUNT WITHSCORES
		ZINTER 2 key key [WEIGHTS float int] AGGREGATE COUNT WITHSCORES
		ZUNIONSTORE key 2 key key [WEIGHTS int float] AGGREGATE COUNT
		ZINTERSTORE key 2 key key [WEIGHTS float float] AGGREGATE COUNT
	`), beside: parseCommands(`
		ZADD key int member int member int member
		SADD key member member
	`)},
	{name: "overwrite", commands: parseCommands(`
		SET key value
		MSET key value key value
		RENAME key key
		COPY key key REPLACE
		SUNIONSTORE key key
		ZUNIONSTORE key 1 key
		SORT key ALPHA STORE key
		BITOP NOT key key
	`), beside: parseCommands(`
		SADD key member
	`)},
	&hashOrderGroup,
}

// hashOrderGroup has the options of hashes on both sides of the fields.
var hashOrderGroup = group{name: "hash", commands: parseCommands(`
	HEXPIRE key ttl FIELDS 2 hash-field hash-field (NX|XX|GT|LT)
	HPEXPIRE key ttl-ms (NX|XX|GT|LT) FIELDS 1 hash-field
	HSETEX key FIELDS 2 hash-field value hash-field value (FNX|FXX) (EX ttl|KEEPTTL)
	HSETEX key PX ttl-ms FIELDS 1 hash-field value (FNX|FXX)
	HSETEX (key|FIELDS) FIELDS 2 hash-field int hash-field int (EX ttl|KEEPTTL)
	HGETEX (key|FIELDS) FIELDS 2 hash-field hash-field (EX ttl|PERSIST)
	HSET key hash-field value hash-field int
	HINCRBY (key|FIELDS) hash-field int
	HINCRBYFLOAT key hash-field float
	HGETDEL key FIELDS 2 hash-field hash-field
	HPERSIST key FIELDS 2 hash-field hash-field
	HTTL key FIELDS 2 hash-field hash-field
`)}

// unconfirmedGroup has the writes that no peer has.
var unconfirmedGroup = group{name: "unconfirmed", commands: parseCommands(`
	LMOVEM key key end end [(COUNT|EXACTLY) few (OBO|BULK)]
	LMOVEM same same end end COUNT few (OBO|BULK)
	ZMOVE key key (MIN|MAX|BYSCORE int int) [COUNT few]
	ZMOVEMEMBER key key [NX|XX] MEMBERS 3 member member member
	MOVE key db REPLACE
	INCREX key (NX|XX) [EX ttl]
`), beside: parseCommands(`
	RPUSH (key|same) element element element
	ZADD key int member float member int member
	COPY key key DB db REPLACE
	EXPIRE (key|same) ttl
	SELECT db
`)}

// newerStream generates a conversation of one connection in commands of g. If odd is set, some calls are
// wrong or have extreme arguments.
func newerStream(g *group, odd bool) *rapid.Generator[stream] {
	one := *g
	one.clients = 1
	draw := one.step
	if !odd {
		commands := rapid.SampledFrom(slices.Concat(g.commands, g.beside))
		draw = func(t *rapid.T) step { return step{words: generate(t, commands.Draw(t, "command").root)} }
	}
	parts := rapid.SliceOfN(rapid.SliceOfN(rapid.Custom(draw), 1, maxPart), 1, maxParts)
	return rapid.Custom(func(t *rapid.T) stream {
		steps := slices.DeleteFunc(heat(slices.Concat(parts.Draw(t, "steps")...)), isBeyondRedis)
		return stream{proto: rapid.IntRange(2, 3).Draw(t, "proto"), steps: steps}
	})
}

// beyondRedis matches the calls that Redis 8.8 cannot judge.
var beyondRedis = regexp.MustCompile(`(?is)` + strings.Join([]string{
	`^INCREX .* NX$`,                      // an option of Valkey 9.2
	`^SET .* IFEQ .*IFEQ `,                // Valkey refuses it
	`^SET .* IF(EQ|NE|DEQ|DNE) .*[NX]X\b`, // likewise
	`^Z.* WEIGHTS .*0x`,                   // likewise
}, "|"))

// isBeyondRedis also covers SET with GET and a malformed digest, to which Redis sends two replies.
func isBeyondRedis(s step) bool {
	args := s.args(0)
	hasGet := slices.ContainsFunc(args, func(arg string) bool { return strings.EqualFold(arg, "GET") })
	for i, next := range args[1:] {
		comparesDigest := strings.EqualFold(args[i], "IFDEQ") || strings.EqualFold(args[i], "IFDNE")
		if hasGet && comparesDigest && len(next) != len(kinds["digest"].plain) {
			return true
		}
	}
	return beyondRedis.MatchString(strings.Join(args, " "))
}

// asValkeyWould changes what Redis did where Sigrun follows Valkey.
func asValkeyWould(redis, ours *transcript) {
	for i, outcome := range redis.outcomes {
		if outcome.Reply.Text == "ERR Key should be of string type if conditions are specified" {
			redis.outcomes[i].Reply.Text = "WRONGTYPE Operation against a key holding the wrong kind of value"
			redis.outcomes[i].Reply.Raw = []byte("-" + redis.outcomes[i].Reply.Text + "\r\n")
		}
	}
	for i, event := range ours.events { // SET with an expiry in the past emits del in Redis
		ours.events[i] = strings.Replace(event, "__:expired ", "__:del ", 1)
	}
}

// TestInteropWithRedis compares replies, events and data with Redis 8.8. A second Sigrun follows that server, and has
// to apply all that it propagates.
func TestInteropWithRedis(t *testing.T) {
	t.Parallel()
	const events = "--notify-keyspace-events"
	args := []string{events, "EAmnocSTIV", "--repl-diskless-sync-delay", "0"}
	redis, ours := testkit.StartRedis(t, "8.8", args...), testkit.StartSigrun(t, args...)
	p := &pair{peer: newSide(t, redis), ours: newSide(t, ours)}
	for _, s := range []*side{p.peer, p.ours} {
		s.events = &eventListener{t: t, server: s.server}
		t.Cleanup(s.close)
	}
	host, port, _ := strings.Cut(redis.Addr, ":")
	follower := testkit.StartSigrun(t, "--replicaof", host, port)
	status := follower.Dial(t)
	testkit.Eventually(t, "the link", func() bool { return status.Info("master_link_status") == "up" })

	for _, g := range redisGroups {
		t.Run(g.name, func(t *testing.T) { checkAgainstRedis(t, p, follower, g) })
	}
}

func isKeyMiss(event string) bool { return strings.Contains(event, "__:keymiss ") }

// redisCommands is how many commands of each group are compared with Redis, unless -commands says otherwise.
const redisCommands = 2000

func checkAgainstRedis(t *testing.T, p *pair, follower *testkit.Server, g *group) {
	primary, replica := p.peer.server.Dial(t), follower.Dial(t)
	agreed := 0
	rapid.Check(t, func(rt *rapid.T) {
		if agreed >= cmp.Or(*commandsWanted, redisCommands) {
			return
		}
		st := newerStream(g, g != &hashOrderGroup).Draw(rt, "stream") // hashes have Valkey's errors and limits
		if g.name == "increx" {
			st.proto = 2 // the stream's numbers may be too large for a client's double
		}
		began := time.Now()
		want, got := p.play(st, 1)
		if time.Since(began) > stalled { // the rules let times differ by a second only
			want, got = p.play(st, 1)
		}
		asValkeyWould(&want, &got)
		if g == &hashOrderGroup {
			// The families digest the expiry of a field in different ways, and only Valkey's HGETEX reports a miss.
			want.digest = got.digest
			got.events = slices.DeleteFunc(got.events, isKeyMiss)
			want.events = slices.DeleteFunc(want.events, isKeyMiss)
		}
		if d := diffTranscripts(st, want, got); d.text != "" {
			rt.Fatal(d.text)
		}
		awaitReplica(primary)
		if digest := replica.MustDo("DEBUG", "DIGEST").Text; digest != got.digest {
			rt.Fatalf("the replica of Redis has other data after\n%s", st)
		}
		if primary.Info("sync_full") != "0" { // since the stream began
			rt.Fatalf("the replica of Redis needed a full sync in\n%s", st)
		}
		agreed += len(st.steps)
	})
}

// TestOlderReplicasStayEqual has replicas follow the commands that they lack.
func TestOlderReplicasStayEqual(t *testing.T) {
	t.Parallel()
	all := append(slices.Clone(redisGroups), &unconfirmedGroup, &unconfirmedGroup, &unconfirmedGroup)
	replica := harness.Valkey.OrSigrun()
	t.Run(replica.Name, func(t *testing.T) { checkReplica(t, replica, all) })

	lacks := func(g *group) bool { return g == &hashOrderGroup } // Redis 7 cannot expire fields
	t.Run("Redis7", func(t *testing.T) { checkReplica(t, harness.Redis70, slices.DeleteFunc(all, lacks)) })
}

func checkReplica(t *testing.T, kind harness.Kind, groups []*group) {
	harness.Need(t, kind)
	fleet := harness.StartFleet(t, harness.Sigrun, kind)
	client, replica := fleet.Primary.Dial(), fleet.Replicas[0]
	for seed := range len(groups) * testkit.Cases(2, 20) {
		// Redis 7 spells large scores differently, also in a digest.
		st := newerStream(groups[seed%len(groups)], !kind.IsRedis()).Example(seed)
		client.MustDo("FLUSHALL")
		for at, s := range st.steps {
			client.Do(s.args(at)...)
		}
		awaitReplica(client)
		if fleet.Primary.Digest() != replica.Digest() {
			t.Fatalf("the replica has other data after\n%s", st)
		}
	}
	if errors := replica.Client().Info("unexpected_error_replies"); errors != "0" {
		t.Errorf("the replica has refused %s commands", errors)
	}
}

// awaitReplica waits until the replica has applied what any client has written to the primary so far.
func awaitReplica(primary *testkit.Client) {
	primary.MustDo("PUBLISH", "channel", "message") // WAIT counts from this client's last write
	primary.MustDo("WAIT", "1", "0")
}
