package cells

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
)

// The compiler's profile is recorded on the loads in this file, and on no other. A profile from the loads that are
// measured would flatter their figures. These imitate applications, with keys, sizes and scripts of their own.

// lesson is a load of the profile.
type lesson struct {
	seconds  float64 // how long it runs in pipelines; it runs half as long with one turn in each request
	numbers  int64   // the numbers in its commands are below this
	fill     string  // is sent first, with each number; may be empty
	commands string  // one turn; see traffic.ClosedLoop. {name} is the digest of a script of lessonScripts.
}

var (
	sessionText  = strings.Repeat("cart=7;lang=en;", 6)
	fragmentText = strings.Repeat("<li>item</li>", 120)
)

var coreLessons = []lesson{
	{4, 300_000, "SET session:###### " + sessionText, "GET session:######"},
	{4, 300_000, "", "SET session:###### " + sessionText},
	{2, 300_000, "", "SET token:###### ok PX 400 NX ; GETEX token:###### EX 90 ; SETEX otp:###### 30 %%%%%%"},
	{1, 20_000, "", "SET page:##### " + fragmentText + " EX 600 ; GET page:##### ; GETRANGE page:##### 0 99"},
	{2, 200_000, "", "MSET a:###### on b:###### off c:###### 17 ; MGET a:###### b:###### c:###### d:######"},
	{2, 100_000, "", "INCR hits:##### ; EXPIRE hits:%%%%% 300 ; DECRBY stock:##### 3 ; INCRBYFLOAT sum:##### 0.25"},
	{2, 100_000, "", "APPEND note:##### text ; EXISTS note:##### ; TTL note:##### ; TYPE note:##### " +
		"; DEL note:##### ; UNLINK note:##### ; PING"},
	{1, 50_000, "SET item:##### 1", "SCAN ##### MATCH item:1* COUNT 20"},

	{3, 50_000, "", "HSET person:##### city Oslo seen 1%%%%% ; HINCRBY person:##### logins 1 " +
		"; HGET person:##### city ; HMGET person:##### seen logins ; HGETALL person:##### ; HDEL person:##### seen"},
	{2, 200_000, "HSET prices sku###### 4.99", "HGET prices sku###### ; HSET prices sku###### 5.49 ; HEXISTS prices x"},
	{1, 1000, "", "HSET flags:### f### on ; HEXPIRE flags:%%% 2 FIELDS 1 f%%% ; HSCAN flags:### 0 COUNT 20"},
	{3, 2000, "", "LPUSH feed:#### story:#### ; LTRIM feed:%%%% 0 199 ; LRANGE feed:#### 0 29 ; LINDEX feed:#### 5"},
	{2, 1000, "", "RPUSH todo:### " + sessionText + " ; LMOVE todo:%%% doing:%%% LEFT RIGHT ; LLEN todo:### " +
		"; LREM doing:%%% 1 other ; RPOP doing:### ; LPOP doing:###"},
	{2, 100, "", "SADD ids:## 1## ; SADD tags:## tag## ; SISMEMBER ids:## 1## ; SMEMBERS tags:## ; SPOP ids:## " +
		"; SINTER tags:## tags:## ; SUNION ids:## ids:## ; SDIFF tags:## tags:##"},
	{2, 200_000, "SADD online visitor######", "SISMEMBER online visitor###### ; SREM online visitor###### " +
		"; SADD online visitor###### ; SCARD online"},
	{3, 100_000, "ZADD ladder ##### player%%%%%", "ZINCRBY ladder 2.5 player##### ; ZREVRANK ladder player##### " +
		"; ZSCORE ladder player##### ; ZRANGE ladder 0 19 REV WITHSCORES ; ZRANGEBYSCORE ladder ##### +inf LIMIT 0 5 " +
		"; ZREM ladder player##### ; ZADD ladder ##### player#####"},
	{2, 1000, "", "ZADD recent:### ### ad### ; ZREMRANGEBYRANK recent:%%% 0 -41 ; ZCOUNT recent:### 100 500 " +
		"; ZRANGE recent:### 0 -1 ; ZUNION 2 recent:### recent:###"},
	{2, 100, "XGROUP CREATE log:## readers $ MKSTREAM", "XADD log:## MAXLEN ~ 500 * level info code ## " +
		"; XREADGROUP GROUP readers r NOACK COUNT 5 STREAMS log:## > ; XREVRANGE log:## + - COUNT 5 " +
		"; XRANGE log:## - + COUNT 5"},
	{1, 1000, "", "SETBIT seen:### 1### 1 ; BITCOUNT seen:### ; PFADD unique:### guest###### ; PFCOUNT unique:###"},
	{1, 10_000, "GEOADD shops 10.#### 59.1%%%% shop%%%%", "GEODIST shops shop#### shop#### " +
		"; GEOSEARCH shops FROMLONLAT 10.#### 59.15 BYRADIUS 300 m ASC ; GEOPOS shops shop####"},

	{2, 50_000, "", "MULTI ; HINCRBY account:##### cents 5 ; SADD touched %%%%% ; PEXPIRE account:%%%%% 9000 ; EXEC"},
	{1, 50_000, "", "WATCH seat:##### ; GET seat:%%%%% ; MULTI ; SET seat:%%%%% taken ; PUBLISH seats %%%%% ; EXEC"},
	{2, 50_000, "", "EVALSHA {lock} 1 lock:##### owner%%%%% ; EVALSHA {unlock} 1 lock:%%%%% owner%%%%%"},
	{3, 1000, "", `EVALSHA {order} 2 stock:### orders:%%% {"buyer":"b###","lines":[1,2,3]}`},
	{1, 1000, "", "EVALSHA {report} 0 day:###"},
}

// moduleLessons are keyed by the folder of their module.
var moduleLessons = map[string]lesson{
	"json": {2, 20_000, `JSON.SET book:##### $ {"title":"t%%%%%","stock":{"oslo":3,"rome":1},"tags":["a","b"]}`,
		`JSON.GET book:##### $.stock.oslo ; JSON.NUMINCRBY book:##### $.stock.rome 2 ; JSON.GET book:##### ` +
			`; JSON.SET book:##### $.title "other"`},
	"search": {3, 1000, "FT.CREATE shop### PREFIX 1 shop%%%: SCHEMA text TEXT kind TAG price NUMERIC",
		"HSET shop00#:### text red-w###-w### kind k# price ### ; FT.SEARCH shop00# red|w### LIMIT 0 5 " +
			"; FT.SEARCH shop00# @kind:{k#} SORTBY price LIMIT 0 5"},
	"timeseries": {1, 100, "TS.CREATE meter:## DUPLICATE_POLICY LAST",
		"TS.ADD meter:## * 1##.5 ; TS.RANGE meter:## - + AGGREGATION avg 100"},
	"bloom": {1, 1_000_000, "", "BF.ADD crawled url###### ; BF.EXISTS crawled url######"},
}

var lessonScripts = map[string]string{
	"lock":   `return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 5000)`,
	"unlock": `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`,
	"order": `local order, total = cjson.decode(ARGV[1]), 0
		for _, item in ipairs(order.lines) do
			total = total + math.abs(tonumber(redis.call('HINCRBY', KEYS[1], 'item' .. item, -1)))
		end
		order.total = total
		redis.call('LPUSH', KEYS[2], cjson.encode(order))
		redis.call('LTRIM', KEYS[2], 0, 9)
		return {total, order.buyer}`,
	"report": `local function name(hour) return string.format('%s:%02d', ARGV[1], hour) end
		local rows = {}
		for hour = 1, 6 do
			table.insert(rows, tostring(redis.call('INCR', name(hour))))
		end
		local kept = cmsgpack.unpack(cmsgpack.pack(rows))
		redis.call('ZADD', 'reports', #rows, string.sub(ARGV[1], 1, 6))
		return {table.concat(kept, ','), unpack(rows)}`,
}

// cacheLesson runs in a server that has to evict.
var cacheLesson = lesson{2, 1_000_000, "", "SET cached:###### " + sessionText + " ; GET cached:######"}

// lessonQueues have the blocked clients and the subscribers.
var lessonQueues = []queue{
	{6, 10_000, "", "BLMOVE inbox working RIGHT LEFT 0", []step{
		{producer, "RPUSH inbox {job}"}, {worker, receives}, {worker, "LREM working 1 {job}"},
	}},
	{6, 10_000, "", "BLPOP urgent normal 60", []step{{producer, "RPUSH normal {n}"}, {worker, receives}}},
	{6, 10_000, "", "BZPOPMIN timers 60", []step{{producer, "ZADD timers {n} t{n}"}, {worker, receives}}},
	{3, 10_000, "XGROUP CREATE mail senders $ MKSTREAM", "XREADGROUP GROUP senders s BLOCK 0 STREAMS mail >", []step{
		{caller, "PSUBSCRIBE sent:{n}:*"}, {producer, "XADD mail {n}-1 to u{n}"}, {worker, receives},
		{worker, "XACK mail senders {n}-1 ; PUBLISH sent:{n}:ok done"}, {caller, receives}, {caller, "PUNSUBSCRIBE"},
	}},
	{1, 10_000, "", "BRPOP rooms 0", []step{
		{caller, "SUBSCRIBE room:{n}"}, {producer, "PUBLISH room:{n} {job} ; LPUSH rooms {n}"}, {caller, receives},
		{worker, receives}, {caller, "UNSUBSCRIBE"},
	}},
}

// Exercise puts the loads of the compiler's profile on s. It measures nothing.
func Exercise(s *server, o rig.Options) {
	var digests []string
	for name, text := range lessonScripts {
		s.Do("SCRIPT", "LOAD", text)
		digests = append(digests, "{"+name+"}", fmt.Sprintf("%x", sha1.Sum([]byte(text))))
	}
	for _, l := range coreLessons {
		l.commands = strings.NewReplacer(digests...).Replace(l.commands)
		l.run(s, o)
	}
	for folder, l := range moduleLessons {
		if testkit.HasModule(folder) {
			l.run(s, o)
		}
	}
	for _, policy := range []string{"allkeys-lru", "allkeys-adaptive"} {
		s.Run("CONFIG SET maxmemory 40mb maxmemory-policy %s", policy)
		cacheLesson.run(s, o)
	}
	s.Run("CONFIG SET maxmemory 0")
	setLimits(s, "1gb", "50000000")
	for _, l := range coreLessons[:3] {
		l.run(s, o)
	}
	setLimits(s, "0", "0")
	for _, q := range lessonQueues {
		q.prepare(s, o)()
		s.Run("CLIENT KILL TYPE normal")
	}
}

// setLimits sets limits that the lessons do not reach, as most servers have them.
func setLimits(s *server, memory, rate string) {
	s.Do("CONFIG", "SET", "database-maxmemory", "0 "+memory, "user-max-commands-per-second", "default "+rate)
}

// run runs l, and leaves the server empty.
func (l lesson) run(s *server, o rig.Options) {
	if l.fill != "" {
		fillWith(s, l.fill, l.numbers)
	}
	const depth = 24 // about so many commands are in a pipeline
	args, turn := strings.Fields(l.commands), len(splitCommands(l.commands))
	send := func(conns, pipeline int, seconds float64) {
		end := time.Now().Add(time.Duration(seconds * o.Scale * float64(time.Second)))
		traffic.ClosedLoop{
			Args: args, Conns: conns, Pipeline: pipeline, Total: 1 << 40, Numbers: traffic.Fresh(l.numbers),
			Done: func() bool { return time.Now().After(end) },
		}.SendTo(s)
	}
	send(8, depth/turn*turn, l.seconds)
	send(32, turn, l.seconds/2)
	s.Run("FLUSHALL SYNC")
}
