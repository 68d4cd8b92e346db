package compat

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// peerBug is a wrong result of Valkey 9.1.2 that Sigrun does not copy. It depends on
// the data and may be stored, so no rule for replies can describe it. A script asks
// the peer instead whether a call is about to meet the bug.
type peerBug struct {
	commands []string // the first words of the calls
	meets    string   // the body of a Lua function; ARGV is the call
	example  []string // calls of which only the last meets the bug
	why      string
}

var peerBugs = []peerBug{
	{
		why:      "RESTORE takes a TTL that overflows for one that has passed",
		commands: []string{"RESTORE"},
		example:  []string{"RESTORE a 0 " + dumpString, "RESTORE b 9223372036854775807 " + dumpString},
		meets:    `return not option('ABSTTL') and ARGV[3] + 1000 * redis.call('TIME')[1] >= 2^63`,
	},
	{
		why:      "XREAD + returns nothing after the newest entry was deleted",
		commands: []string{"XREAD"},
		example:  []string{"XADD s 1 f v", "XADD s 2 f v", "XREAD STREAMS s +", "XDEL s 2", "XREAD STREAMS s +"},
		meets: `
			local at = option('STREAMS')
			local n = (#ARGV - at) / 2
			for i = at + 1, at + n do
				local s = fields(redis.pcall('XINFO', 'STREAM', ARGV[i]))
				if ARGV[i + n]:match('^[^%z]*') == '+' and s['last-entry'] and s['last-entry'][1] ~= s['last-generated-id'] then
					return true
				end
			end`,
	},
	{
		why:      "a group's lag is not the number of unread entries, or unknown although no gap hides it",
		commands: []string{"XINFO GROUPS", "XINFO STREAM * FULL"},
		example: []string{
			"XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XGROUP CREATE s g 1 ENTRIESREAD 1", "XINFO GROUPS s",
			"XTRIM s MAXLEN 1", "XINFO GROUPS s",
		},
		meets: `
			local s = fields(redis.call('XINFO', 'STREAM', ARGV[3]))
			local function after(id) return #redis.pcall('XRANGE', ARGV[3], '(' .. id, '+') end
			for _, g in ipairs(redis.call('XINFO', 'GROUPS', ARGV[3])) do
				g = fields(g)
				local unread = after(g['last-delivered-id'])
				if g.lag ~= unread and (g.lag or unread == s.length and after(s['max-deleted-entry-id']) == s.length) then
					return true
				end
			end`,
	},
	{
		why:      "ENTRIESREAD may exceed the entries that were ever added, which makes the lag negative",
		commands: []string{"XGROUP CREATE", "XGROUP SETID"},
		example:  []string{"XADD s 1 f v", "XGROUP CREATE s g $ ENTRIESREAD 1", "XGROUP SETID s g $ ENTRIESREAD 100"},
		meets: `
			local added = fields(redis.pcall('XINFO', 'STREAM', ARGV[3]))['entries-added'] or 0
			return tonumber(ARGV[option('ENTRIESREAD') + 1]) > added`,
	},
	{
		why:      "an intersection takes zero times infinity for 0 only in its first set",
		commands: []string{"ZINTER", "ZINTERSTORE"},
		example: []string{
			"ZADD a 5 m", "ZADD b inf m", "ZINTERSTORE c 2 a b WEIGHTS 0 1", "ZINTERSTORE c 2 a b WEIGHTS 1 0",
		},
		meets: `
			local at = option('ZINTERSTORE') and 3 or 2
			local n = tonumber(ARGV[at])
			for _, member in ipairs(redis.call('ZINTER', unpack(ARGV, at, at + n))) do
				for i = 1, n do
					local score = tonumber(redis.pcall('ZSCORE', ARGV[at + i], member)) or 1
					local product = score * tonumber(ARGV[option('WEIGHTS') + i])
					if product ~= product then return true end
				end
			end`,
	},
	{
		why: "a negative LIMIT offset counts from the end of the range, but only in large sorted sets",
		commands: []string{
			"ZRANGE", "ZRANGESTORE", "ZRANGEBYSCORE", "ZREVRANGEBYSCORE", "ZRANGEBYLEX", "ZREVRANGEBYLEX",
		},
		example: []string{
			"ZADD z 1 a", "ZRANGEBYSCORE z 0 9 LIMIT -1 1", "ZADD z 2 " + longText, "ZRANGEBYSCORE z 0 9 LIMIT -1 1",
		},
		meets: `
			local key = ARGV[option('ZRANGESTORE') and 3 or 2]
			return tonumber(ARGV[option('LIMIT') + 1]) < 0 and redis.call('OBJECT', 'ENCODING', key) == 'skiplist'`,
	},
	{
		why: "a search misses places at the ends of the map, towards the poles, and in huge shapes",
		commands: []string{
			"GEOSEARCH", "GEOSEARCHSTORE", "GEORADIUS", "GEORADIUS_RO", "GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO",
		},
		example: []string{
			"GEOADD g -178.47 60.5 m", "GEOSEARCH g FROMLONLAT 179.9 61.3 BYRADIUS 600 km",
			"GEOSEARCH g FROMLONLAT 180 61.3 BYRADIUS 600 km",
		},
		meets: geoSearchMisses,
	},
}

// geoSearchMisses repeats a search without its options, and looks for a member in the shape that is not in the reply.
const geoSearchMisses = `
	local key, from, shape = ARGV[option('GEOSEARCHSTORE') and 3 or 2], {}, nil
	local function words(name, n)
		local at = option(name)
		return at and {name, unpack(ARGV, at + 1, at + n)}
	end
	if ARGV[1]:upper():find('BYMEMBER') then
		from, shape = {'FROMMEMBER', ARGV[3]}, {'BYRADIUS', ARGV[4], ARGV[5]}
	elseif ARGV[1]:upper():find('RADIUS') then
		from, shape = {'FROMLONLAT', ARGV[3], ARGV[4]}, {'BYRADIUS', ARGV[5], ARGV[6]}
	else
		from = words('FROMMEMBER', 1) or words('FROMLONLAT', 2) or {}
		shape = words('BYRADIUS', 2) or words('BYBOX', 3) or words('BYPOLYGON', 1 + 2 * ARGV[option('BYPOLYGON') + 1])
	end
	local search, found = {'GEOSEARCH', key, unpack(from)}, {}
	for _, word in ipairs(shape) do search[#search + 1] = word end
	for _, member in ipairs(redis.call(unpack(search))) do found[member] = true end

	local function position(member) return unpack(redis.call('GEOPOS', key, member)[1]) end
	local x0, y0 = from[2], from[3]
	if from[1] == 'FROMMEMBER' then x0, y0 = position(from[2]) end
	local function within(length, x1, y1, x2, y2)
		local unit = ({m = 1, km = 1000, ft = 0.3048, mi = 1609.34})[shape[#shape]:lower()]
		local h = math.sin(math.rad(y2 - y1) / 2) ^ 2 +
			math.cos(math.rad(y1)) * math.cos(math.rad(y2)) * math.sin(math.rad(x2 - x1) / 2) ^ 2
		return 2 * 6372797.560856 * math.asin(math.sqrt(math.min(h, 1))) <= length * unit + 1e-6
	end
	local function contains(x, y)
		if shape[1] == 'BYRADIUS' then return within(shape[2], x0, y0, x, y) end
		if shape[1] == 'BYBOX' then return within(shape[2] / 2, x0, y, x, y) and within(shape[3] / 2, x, y0, x, y) end
		local inside, bx, by = false, tonumber(shape[#shape - 1]), tonumber(shape[#shape])
		for i = 3, #shape, 2 do
			local ax, ay = tonumber(shape[i]), tonumber(shape[i + 1])
			if (ay > y) ~= (by > y) and x < (bx - ax) * (y - ay) / (by - ay) + ax then inside = not inside end
			bx, by = ax, ay
		end
		return inside
	end
	for _, member in ipairs(redis.call('ZRANGE', key, 0, -1)) do
		local x, y = position(member)
		if not found[member] and contains(tonumber(x), tonumber(y)) then return true end
	end`

// probeHelpers are what the scripts of peerBugs may use. option finds the last
// position of a word in the call, and fields turns names and values into a table.
const probeHelpers = `
	local function option(word)
		for i = #ARGV, 1, -1 do
			if ARGV[i]:upper() == word then return i end
		end
	end
	local function fields(list)
		local t = {}
		for i = 1, #list, 2 do t[list[i]] = list[i + 1] end
		return t
	end
`

// probeHit is the answer of a probe whose call meets the bug. It names the step,
// because within a transaction it arrives as a part of EXEC's reply.
var probeHit = regexp.MustCompile(`peer bug at step (\d+)`)

func (b *peerBug) concerns(args []string) bool {
	return slices.ContainsFunc(b.commands, func(name string) bool { return calls(args, name) })
}

// probe returns the step that asks whether args, at position at, meet b. A script
// that fails, as on a call without the option, means no.
func (b *peerBug) probe(client, at int, args []string) step {
	script := strings.Join([]string{
		probeHelpers, "local function meets()", b.meets, "end", "return meets() and 'peer bug at step ' .. KEYS[1]",
	}, "\n")
	s := call(append([]string{"EVAL", script, "1", strconv.Itoa(at)}, args...)...)
	s.client = client
	return s
}

// meetsPeerBug reports whether a call would meet one of the peerBugs right now.
func (p *pair) meetsPeerBug(args []string) bool {
	return slices.ContainsFunc(peerBugs, func(b peerBug) bool {
		return b.concerns(args) && probeHit.MatchString(p.peer.server.Do(b.probe(0, 0, args).args(0)...).Text)
	})
}

// peerBugSteps plays st to the peer with probes in it, and returns the positions of
// the steps that meet one of the peerBugs.
func (p *pair) peerBugSteps(st stream, clients int) (hits []int) {
	probed := st
	probed.steps = nil
	for at, s := range st.steps {
		args, _ := unwrap(s.args(at))
		for _, b := range peerBugs {
			if b.concerns(args) {
				probed.steps = append(probed.steps, b.probe(s.client, at, args))
			}
		}
		// Some arguments depend on the position, which the probes shift.
		probed.steps = append(probed.steps, step{client: s.client, words: call(s.args(at)...).words})
	}
	if len(probed.steps) == len(st.steps) {
		return nil
	}
	for _, outcome := range p.peer.play(probed, clients).outcomes {
		for _, hit := range probeHit.FindAllStringSubmatch(outcome.Reply.String(), -1) {
			at, _ := strconv.Atoi(hit[1])
			hits = append(hits, at)
		}
	}
	return hits
}

// withoutPeerBugs returns st with a PING in place of each call that meets one of the
// peerBugs, and reports whether there was any. Calls that the peer refused stay.
func (p *pair) withoutPeerBugs(st stream, clients int, peer transcript) (rest stream, some bool) {
	rest = st
	rest.steps = slices.Clone(st.steps)
	for _, at := range p.peerBugSteps(st, clients) {
		if !peer.outcomes[at].Reply.IsError() {
			rest.steps[at].words, some = call("PING").words, true
		}
	}
	return rest, some
}
