package streamcmd

import (
	"sync"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
)

// line is an effect under construction.
type line struct {
	words [][]byte
	text  []byte
}

var lines = sync.Pool{New: func() any { return &line{text: make([]byte, 0, 8*streamlog.MaxIDLen)} }}

// newLine begins a line with words, which live until the line is propagated.
func newLine(words ...[]byte) *line {
	l := lines.Get().(*line)
	l.words, l.text = append(l.words[:0], words...), l.text[:0]
	return l
}

// word adds words.
func (l *line) word(words ...[]byte) { l.words = append(l.words, words...) }

// int, uint and id add numbers.
func (l *line) int(n int64) {
	start := len(l.text)
	l.text = num.AppendInt(l.text, n)
	l.word(l.since(start))
}

func (l *line) uint(n uint64) {
	start := len(l.text)
	l.text = num.AppendUint(l.text, n)
	l.word(l.since(start))
}

func (l *line) id(id streamlog.ID) { l.word(l.idText(id)) }

func (l *line) idText(id streamlog.ID) []byte {
	start := len(l.text)
	l.text = id.AppendText(l.text)
	return l.since(start)
}

// since returns the text appended from offset start on. Later appends do not change it.
func (l *line) since(start int) []byte { return l.text[start:len(l.text):len(l.text)] }

// propagate records the line as an effect.
func (l *line) propagate(c *command.Ctx) {
	c.Effect(l.words...)
	clear(l.words)
	lines.Put(l)
}

// idsPerEffect bounds the length of a command line that propagateIDs makes.
const idsPerEffect = 1000

// propagateIDs records a command, such as XDEL key, with ids at its end. It records nothing if there are none.
func propagateIDs(c *command.Ctx, ids []streamlog.ID, words ...[]byte) {
	for len(ids) > 0 && c.Propagating() {
		n := min(len(ids), idsPerEffect)
		l := newLine(words...)
		for _, id := range ids[:n] {
			l.id(id)
		}
		l.propagate(c)
		ids = ids[n:]
	}
}

// propagateGroupID records how far g has read.
func propagateGroupID(c *command.Ctx, key []byte, g streamlog.Group) {
	l := newLine(wordXGroup, wordSetID, key, g.Name())
	l.id(g.LastID())
	l.word(wordEntriesRead)
	l.int(g.EntriesRead())
	l.propagate(c)
}

// propagateConsumer records that g got a consumer.
func propagateConsumer(c *command.Ctx, key []byte, g streamlog.Group, name []byte) {
	newLine(wordXGroup, wordCreateConsumer, key, g.Name(), name).propagate(c)
}

// propagateClaim records an XCLAIM that assigns the pending entry n to its consumer. text is the ID as the client wrote
// it, or nil to format id.
func propagateClaim(c *command.Ctx, key []byte, g streamlog.Group, id streamlog.ID, text []byte, n streamlog.Nack) {
	l := newLine(wordXClaim, key, g.Name(), n.Consumer().Name(), wordZero)
	if text == nil {
		text = l.idText(id)
	}
	l.word(text, wordTime)
	l.int(int64(n.Time()))
	l.word(wordRetryCount)
	l.uint(n.Count())
	l.word(wordForce, wordJustID, wordLastID)
	l.id(g.LastID())
	l.propagate(c)
}

// Command names and keywords used in effects.
var (
	wordCreateConsumer = []byte("CREATECONSUMER")
	wordDuration       = []byte("IDMP-DURATION")
	wordEntriesRead    = []byte("ENTRIESREAD")
	wordForce          = []byte("FORCE")
	wordJustID         = []byte("JUSTID")
	wordLastID         = []byte("LASTID")
	wordMaxLen         = []byte("MAXLEN")
	wordMaxSize        = []byte("IDMP-MAXSIZE")
	wordRetryCount     = []byte("RETRYCOUNT")
	wordSetID          = []byte("SETID")
	wordTime           = []byte("TIME")
	wordXAck           = []byte("XACK")
	wordXAdd           = []byte("XADD")
	wordXCfgSet        = []byte("XCFGSET")
	wordXClaim         = []byte("XCLAIM")
	wordXDel           = []byte("XDEL")
	wordXGroup         = []byte("XGROUP")
	wordXIDMPRecord    = []byte("XIDMPRECORD")
	wordXNack          = []byte("XNACK")
	wordXTrim          = []byte("XTRIM")
	wordZero           = []byte("0")
)
