package shadow

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/shared/remote"
)

// The reasons why a command is not compared, as the report gives them.
const (
	notSelected  = "key is not copied"
	noKeys       = "names no key"
	varies       = "reply depends on chance, time or the server"
	mayBlock     = "may block"
	mayChange    = "may change the key"
	tooLarge     = "too much work for OLD"
	overLimit    = "over the limit of reads"
	oldRefuses   = "OLD answered with an error"
	newIsAway    = "NEW could not answer"
	noScriptBody = "OLD does not show the script's code"
	longScript   = "script is too long to check"
	keyChanged   = "key changed meanwhile"
	unconfirmed  = "unequal, but not checked again"
)

// exclusions has the reads that must not be repeated although their rows in the catalog do not say so. A name that
// ends in a dot stands for all reads of a module.
var exclusions = map[string]string{
	"touch": mayChange, "pfcount": mayChange, "tdigest.": mayChange, // the last two store what they compute
	"lcs": tooLarge, // quadratic

	"memory|usage": varies, "xinfo|stream": varies, "xinfo|groups": varies, "arinfo": varies,
	"json.debug|fields": varies, "json.debug|memory": varies, "ts.info": varies, "ft.sugget": varies,
	"bf.info": varies, "bf.debug": varies, "bf.scandump": varies, "cf.": varies, "topk.": varies,
	"vsim": varies, "vlinks": varies, "vinfo": varies, "vemb": varies, "vrandmember": varies,
}

// countdowns has the reads that return remaining times, with their units.
var countdowns = map[string]time.Duration{
	"ttl": time.Second, "pttl": time.Millisecond, "httl": time.Second, "hpttl": time.Millisecond,
}

// countdownTolerance allows for rounding, and for the time that a reply takes to arrive.
const countdownTolerance = 2 * time.Second

// unordered has the reads whose replies have no order, with the number of elements that stay together. Other reads
// with the tip nondeterministic_output_order have single elements. Places at the same distance have no order either.
var unordered = map[string]int{
	"hgetall": 2, "phgetall": 2, "geosearch": 1, "georadius_ro": 1, "georadiusbymember_ro": 1,
}

// unrepeatable returns why a read cannot be repeated or compared, or "".
func unrepeatable(c *call) string {
	const maxArgs = 1000
	module := c.name[:strings.IndexByte(c.name, '.')+1]
	readsOtherKeys := c.spec.ReadsUndeclaredKeys != nil && c.spec.ReadsUndeclaredKeys(c.Argv)
	isRandom := slices.Contains(c.spec.Tips, "nondeterministic_output") && countdowns[c.name] == 0
	takesAnyPlaces := c.spec.Categories&command.CatGeo != 0 && c.option("any") > 0
	switch {
	case len(c.keys) == 0:
		return noKeys
	case c.spec.Is(command.Blocking):
		return mayBlock
	case isRandom, takesAnyPlaces:
		return varies
	case readsOtherKeys, len(c.Argv) > maxArgs:
		return tooLarge
	}
	return cmp.Or(exclusions[c.name], exclusions[module])
}

// option returns the index of a word among the arguments after the key, or 0.
func (c *call) option(word string) int {
	for i := 2; i < len(c.Argv); i++ {
		if command.Is(c.Argv[i], word) {
			return i
		}
	}
	return 0
}

// isBounded reports whether a read is quick however large its keys are.
func (c *call) isBounded() bool {
	switch c.name {
	case "lindex":
		return true
	case "lrange", "zrevrange":
		return c.hasShortRange()
	case "zrange":
		isByRank := c.option("byscore") == 0 && c.option("bylex") == 0
		return isByRank && c.hasShortRange() || c.hasSmallOption("limit", 2)
	case "zrangebyscore", "zrevrangebyscore", "zrangebylex", "zrevrangebylex":
		return c.hasSmallOption("limit", 2)
	case "xrange", "xrevrange":
		return c.hasSmallOption("count", 1)
	}
	return c.spec.Is(command.Fast) && c.spec.Categories&command.CatString == 0 // GET counts as fast
}

// fewElements is the most that a bounded read may visit.
const fewElements = 1000

// hasShortRange reports whether the two indexes after the key are close together, counting from the same end.
func (c *call) hasShortRange() bool {
	start, isStart := num.ParseInt(c.Argv[2])
	stop, isStop := num.ParseInt(c.Argv[3])
	return isStart && isStop && (start < 0) == (stop < 0) && stop-start < fewElements
}

// hasSmallOption reports whether c ends in an option with some small numbers, apart from a last WITHSCORES.
func (c *call) hasSmallOption(word string, numbers int) bool {
	argv := c.Argv
	if command.Is(argv[len(argv)-1], "withscores") {
		argv = argv[:len(argv)-1]
	}
	at := len(argv) - numbers - 1
	isLarge := func(arg []byte) bool {
		n, ok := num.ParseInt(arg)
		return !ok || n < 0 || n > fewElements
	}
	return at > 1 && command.Is(argv[at], word) && !slices.ContainsFunc(argv[at+1:], isLarge)
}

// answer is a server's reply to a read.
type answer struct {
	client.Reply // sorted, if the order means nothing
	received     clock.Mono
}

func newAnswer(c *call, reply client.Reply, received clock.Mono) answer {
	size := unordered[c.name]
	if size == 0 && slices.Contains(c.spec.Tips, "nondeterministic_output_order") {
		size = 1
	}
	if size > 0 {
		groups := slices.Collect(slices.Chunk(reply.Elems, size))
		slices.SortFunc(groups, func(a, b []client.Reply) int { return compareReplies(a[0], b[0]) })
		reply.Elems = slices.Concat(groups...)
	}
	return answer{reply, received}
}

func compareReplies(a, b client.Reply) int {
	return cmp.Or(strings.Compare(a.Text, b.Text), slices.CompareFunc(a.Elems, b.Elems, compareReplies))
}

// comparison holds what decides whether two answers to one read mean the same.
type comparison struct {
	*call
	elapsed time.Duration // from the first answer to the second
	skew    time.Duration // between the servers' clocks; not negative
}

// mismatch describes the first difference between an old and a new answer. It returns "" if they mean the same.
func mismatch(c *call, old, new answer, skew time.Duration) string {
	return comparison{c, new.received.Sub(old.received), skew}.mismatch(old.Reply, new.Reply)
}

func (c comparison) mismatch(old, new client.Reply) string {
	if len(old.Elems) != len(new.Elems) || !c.sameValue(old, new) {
		return fmt.Sprintf("OLD has %s, NEW has %s", describe(old), describe(new))
	}
	for i := range old.Elems {
		if text := c.mismatch(old.Elems[i], new.Elems[i]); text != "" {
			return fmt.Sprintf("element %d: %s", i+1, text)
		}
	}
	return ""
}

// sameValue compares two replies without their elements.
func (c comparison) sameValue(old, new client.Reply) bool {
	const withFloats = command.CatSortedSet | command.CatGeo | command.CatTimeSeries
	isText := func(r client.Reply) bool { return r.Kind == resp.Bulk || r.Kind == resp.SimpleString }
	unit := countdowns[c.name]
	switch {
	case old.Err != nil || new.Err != nil:
		return isWrongType(old.Err) && isWrongType(new.Err)
	case isText(old) && isText(new):
		return old.Text == new.Text || c.spec.Categories&withFloats != 0 && sameFloat(old.Text, new.Text)
	case old.Kind != new.Kind:
		return false
	case unit != 0 && old.Int() >= 0 && new.Int() >= 0: // a negative number says that there is no time or no key
		gap := float64(old.Int()-new.Int())*unit.Seconds() - c.elapsed.Seconds()
		return math.Abs(gap) <= (countdownTolerance + c.skew).Seconds()
	}
	return old.Text == new.Text
}

func isWrongType(err error) bool { return remote.Refused(err, "WRONGTYPE") }

// sameFloat reports whether two texts spell one number. Redis before 7.2 prints 1.1 as 1.1000000000000001. Integers
// must be spelled alike, because they are often members, and may have more digits than a float holds.
func sameFloat(a, b string) bool {
	x, errA := strconv.ParseFloat(a, 64)
	y, errB := strconv.ParseFloat(b, 64)
	return errA == nil && errB == nil && x == y && strings.ContainsAny(a+b, ".e")
}

func describe(r client.Reply) string {
	switch {
	case r.Err != nil:
		return "the error " + errorText(r.Err)
	case r.Nil:
		return "nil"
	case r.Kind == resp.Array:
		return fmt.Sprintf("an array of %d", len(r.Elems))
	case r.Kind == resp.Int:
		return r.Text
	}
	return quote(r.Text)
}

// errorText quotes an error, which may repeat any bytes of the command.
func errorText(err error) string { return fmt.Sprintf("%.200q", err.Error()) }

// isEmpty reports whether a reply is what a missing key would give.
func isEmpty(c *call, r client.Reply) bool {
	switch r.Kind {
	case resp.Array:
		return !slices.ContainsFunc(r.Elems, func(e client.Reply) bool { return !isEmpty(c, e) })
	case resp.Int:
		return r.Int() == 0 || r.Int() == -2
	}
	return r.Nil || c.name == "type" && r.Text == "none"
}
