package lua

import (
	"strings"

	"sigrun/internal/script/lua/syntax"
)

// Chunk is compiled source. It never changes, so any number of States may run it at once.
type Chunk struct {
	p     *proto
	bytes int
}

// Compile compiles a chunk of the host. name stands in errors ("user_script"), with the
// source "@name". The code does not count against the memory limit of a State.
func Compile(src, name string) (*Chunk, error) {
	tree, err := syntax.Parse(src, nil, name)
	if err != nil {
		return nil, err
	}
	return newChunk(tree, name, nil), nil
}

// CompileHooked is Compile for a debugger. Other chunks pay nothing for hooks.
func CompileHooked(src, name string, hook Hook) (*Chunk, error) {
	tree, err := syntax.ParseMarked(src, name)
	if err != nil {
		return nil, err
	}
	return newChunk(tree, name, hook), nil
}

func newChunk(tree *syntax.Chunk, name string, hook Hook) *Chunk {
	p := compile(tree, &source{name: "@" + name, short: name, hook: hook})
	return &Chunk{p, chunkBytes + tree.Tokens*tokenBytes + tree.Text}
}

// Function makes a function of the chunk, for one State at a time. The function holds the inline caches, so keep it
// for the next run.
func (c *Chunk) Function() Value { return Value{o: &c.p.function(nil).self} }

// Bytes estimates the memory that the compiled chunk takes.
func (c *Chunk) Bytes() int { return c.bytes }

const (
	chunkBytes = 512
	tokenBytes = 56  // bytes of compiled code per token, for typical source
	codeBytes  = 112 // bytes of compiled code per source byte, in the worst case
)

// CodeBytes is about the most memory that so many bytes of source compile to.
func CodeBytes(source int) int { return chunkBytes + codeBytes*source }

// Lengths of the name of a chunk, in bytes.
const (
	nameInSyntaxErrors  = 79
	nameInRuntimeErrors = 59
	maxSourceName       = 256
)

// Load compiles a chunk of a script into a function. The code counts against the memory
// limit. read returns the source in parts, the last one empty. name is the chunk name as
// loadstring takes it. The error is a syntax error.
func (t *Thread) Load(read func() string, name string) (Value, error) {
	name = CString(name)
	bytes := 0
	count := func(n int) {
		t.State.Alloc(n)
		t.Hold(n)
		bytes += n
	}
	count(chunkBytes)
	tree, err := syntax.Parse("", func() string {
		part := read()
		count(codeBytes * len(part))
		return part
	}, shortName(name, nameInSyntaxErrors))
	t.Hold(-bytes)
	if err != nil {
		return Nil, err
	}
	p := compile(tree, &source{
		name:  strings.Clone(name[:min(len(name), maxSourceName)]),
		short: shortName(name, nameInRuntimeErrors),
		bytes: bytes,
	})
	return Value{o: &p.function(t.State.env).self}, nil
}

// shortName fits the name of a chunk into room bytes. "=" starts a plain name and "@" a file
// name; any other name is the source itself.
func shortName(name string, room int) string {
	if s, ok := strings.CutPrefix(name, "="); ok {
		return strings.Clone(s[:min(len(s), room)])
	}
	if s, ok := strings.CutPrefix(name, "@"); ok {
		room -= len(" '...' ")
		if len(s) > room {
			return "..." + s[len(s)-room:]
		}
		return strings.Clone(s)
	}
	s := name[:min(len(name), room-len(` [string "..."] `))]
	if end := strings.IndexAny(s, "\r\n"); end >= 0 {
		s = s[:end]
	}
	if len(s) < len(name) {
		s += "..."
	}
	return `[string "` + s + `"]`
}
