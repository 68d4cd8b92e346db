package codec

import "math"

// The size of a frame shows whether the value's content occurs in the dictionary, and users can see sizes in many ways.
// So a dictionary is trained on, and compresses, only values that the same users can read.

// Audience stands for the users who can read a value. It is 0 if those are just the users who can read everything.
type Audience uint64

// Blind is the Audience of the values that somebody can write but not read. They get no dictionary, because that user
// could test guesses at the others.
const Blind Audience = math.MaxUint64

// Audiences knows who can read which values.
type Audiences interface {
	// Of returns the audience of a value, given its type as TYPE names it. The caller holds a worker lock.
	Of(db int, key []byte, typeName string) Audience
	// Differ is false as long as Of has always returned 0. It needs no lock.
	Differ() bool
}

// HasAudiences reports whether any value can have another Audience than 0.
func (c *Codec) HasAudiences() bool { return c.Audiences != nil && c.Audiences.Differ() }

// Foreign reports whether a retained frame of a value with audience a has the dictionary of another audience. That
// happens when the value moves to another key or database, and when the users change.
func (c *Codec) Foreign(f Frame, a Audience) bool {
	d := c.slots[f.Dictionary].Load()
	return !d.blank() && d.audience != a
}
