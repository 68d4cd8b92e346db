package stringcmd

import (
	"encoding/binary"
	"encoding/hex"

	"github.com/zeebo/xxh3"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/value"
)

// condition says what a key must hold for a command to change it.
type condition uint8

const (
	always condition = iota
	ifAbsent
	ifPresent
	ifEqual
	ifNotEqual
	ifDigestEqual
	ifDigestNotEqual
)

// comparisons are the conditions that compare the value with an operand.
var comparisons = [...]struct {
	word string
	when condition
}{
	{"ifeq", ifEqual}, {"ifne", ifNotEqual}, {"ifdeq", ifDigestEqual}, {"ifdne", ifDigestNotEqual},
}

// compares reports whether w looks at the value, which then must be a string.
func (w condition) compares() bool { return w >= ifEqual }

// allows reports whether a command that has the condition w may name another one.
func (w condition) allows(another condition) bool { return w == always || w == another }

// guard is a condition with its operand.
type guard struct {
	when    condition
	operand []byte // a value or a digest; a view
}

// takeComparison takes the next two arguments if they are a comparison with its operand, unless g holds another
// condition. Of a repeated comparison, the last operand counts.
func (g *guard) takeComparison(a *command.Args) bool {
	for i := range comparisons {
		option := &comparisons[i]
		if g.when.allows(option.when) && a.Option(option.word) {
			g.when, g.operand = option.when, a.Next()
			return true
		}
	}
	return false
}

// holds reports whether g is true of a key. It fails if it has to compare a digest of the wrong length.
func (g *guard) holds(old value.Object, found bool) (bool, error) {
	switch g.when {
	case ifAbsent:
		return !found, nil
	case ifPresent:
		return found, nil
	case ifEqual:
		return found && old.EqualsString(g.operand), nil
	case ifNotEqual:
		return !found || !old.EqualsString(g.operand), nil
	case ifDigestEqual, ifDigestNotEqual:
		if found && len(g.operand) != digestLen {
			return false, errDigestLen
		}
		matches := found && hasDigest(old, g.operand)
		return matches == (g.when == ifDigestEqual), nil
	}
	return true, nil
}

// digestLen is the number of hexadecimal digits in a digest.
const digestLen = 16

const errDigestLen = command.ReplyError("ERR must be exactly 16 hexadecimal characters")

// runDigest answers DIGEST key: the digest of the string, or nil.
func runDigest(c *command.Ctx) error {
	o, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case !ok:
		c.W.Null()
		return nil
	}
	digest := digestOf(o)
	c.W.Bulk(digest[:])
	return nil
}

// digestOf returns the 64-bit XXH3 of the string o, with the seed 0, in lower case. Clients compute the same.
func digestOf(o value.Object) (digest [digestLen]byte) {
	var buf [num.MaxIntLen]byte
	var sum [digestLen / 2]byte
	binary.BigEndian.PutUint64(sum[:], xxh3.Hash(text(o, buf[:])))
	hex.Encode(digest[:], sum[:])
	return digest
}

// hasDigest reports whether the string o has this digest, in any case.
func hasDigest(o value.Object, digest []byte) bool {
	actual := digestOf(o)
	return command.Is(digest, string(actual[:]))
}
