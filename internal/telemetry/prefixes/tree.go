// Package prefixes counts keys and their memory by the prefixes of their names, for PREFIXES.
//
// A [Tree] splits each name at a separator, replaces the segments that look like identifiers by placeholders, and
// counts the key at every level. Its size is bounded whatever the names are. A [Walker] fills trees from a keyspace
// in the background.
package prefixes

import (
	"bytes"
	"cmp"
	"slices"
)

// The bounds of a Tree.
const (
	MaxDepth   = 6   // levels; a row on the last level also counts everything deeper
	MaxLargest = 10  // largest keys listed per row
	MaxName    = 512 // bytes of a key name that are examined; longer keys are never listed

	// The most folders, and separately the most leaves, beneath the root and beneath any other node. With separate
	// limits, names without a separator cannot crowd out folders.
	maxTopFanOut = 500
	maxFanOut    = 100
	// maxLevel limits the nodes on each level. It is per level so that a wide branch cannot crowd out a rare prefix on
	// a higher level.
	maxLevel = 2048
	// maxNameBytes limits the total size of the key names in all lists of largest keys.
	maxNameBytes = 2 << 20
)

// Counts describes a set of keys.
type Counts struct {
	Keys   int64
	Memory int64 // bytes, as MEMORY USAGE counts them
	Cold   int64 // bytes of the values in the tier, before compression
	NoTTL  int64 // keys that never expire
}

// Size is the bytes in memory and in the tier. Prefixes are ranked by it, so that going cold changes no rank.
func (c *Counts) Size() int64 { return c.Memory + c.Cold }

// Add adds the counts of another set.
func (c *Counts) Add(o Counts) {
	c.Keys += o.Keys
	c.Memory += o.Memory
	c.Cold += o.Cold
	c.NoTTL += o.NoTTL
}

// Key is one of the largest keys of a row.
type Key struct {
	Name   string
	Memory int64 // as MEMORY USAGE counts it
}

// Row is a node of a tree. If its prefix ends in the separator, it is a folder. Otherwise it describes whole names.
// A row that has children counts exactly their keys.
type Row struct {
	Prefix string
	Depth  int // 1 for the top level
	Counts
	Largest []Key // the largest first; only in a row without children
}

// Tree counts keys by prefix. A segment gets a node when it is first seen or never, so every node has counted all
// its keys. The segments that find no room are counted together, as Other. A Tree is not safe for concurrent use.
type Tree struct {
	separator []byte
	root      node
	levels    [MaxDepth]int // number of nodes on each level
	nameBytes int
	label     []byte // scratch buffer for find
	overflow  overflow
	isRecount bool
}

type node struct {
	Counts
	children        map[string]*node // keyed by label: the segment with placeholders, plus the separator for a folder
	folders, leaves int
	hash            uint32 // hash of the node's full prefix
	largest         []Key

	// label, latest and literal let most keys skip the lookup in children, which is half the cost of counting a key.
	label   string
	latest  *node   // result of the last lookup in children
	literal []*node // some of the folders whose labels have no placeholder
}

const maxLiteral = 8

// literalFolder returns the folder with which rest begins, if that is among n.literal.
func (n *node) literalFolder(rest []byte) *node {
	for _, child := range n.literal {
		label := child.label
		if len(rest) >= len(label) && rest[0] == label[0] && string(rest[:len(label)]) == label {
			return child
		}
	}
	return nil
}

// NewTree returns an empty tree. separator must not be empty.
func NewTree(separator string) *Tree { return &Tree{separator: []byte(separator)} }

// Add counts a key that takes memory bytes in memory and cold bytes in the disk tier. It does not keep name.
func (t *Tree) Add(name []byte, memory, cold int64, expires bool) {
	one := Counts{Keys: 1, Memory: memory, Cold: cold}
	if !expires {
		one.NoTTL = 1
	}
	t.rank(t.count(name[:min(len(name), MaxName)], one), name, memory)
}

// count adds to the nodes on the path of a name, and returns the last.
func (t *Tree) count(name []byte, c Counts) *node {
	n, rest := &t.root, name
	n.Add(c)
	hasVoted := false
	for level, isFolder := 0, true; isFolder && level < MaxDepth; level++ {
		if child := n.literalFolder(rest); child != nil {
			n, rest = child, rest[len(child.label):]
			n.Add(c)
			continue
		}
		var segment []byte
		segment, rest, isFolder = cut(rest, t.separator)
		switch child := t.find(n, segment, isFolder); {
		case child != nil:
			n = child
		case t.hasRoom(n, level, isFolder):
			n = t.addChild(n, level, t.label)
		default:
			if !hasVoted {
				t.overflow.vote(hashOf(n, t.label), name, c.Size())
				hasVoted = true
			}
			n, isFolder = t.other(n, level, isFolder)
		}
		n.Add(c)
	}
	return n
}

func (t *Tree) hasRoom(parent *node, level int, isFolder bool) bool {
	siblings, fanOut := parent.leaves, maxFanOut
	if isFolder {
		siblings = parent.folders
	}
	if level == 0 {
		fanOut = maxTopFanOut
	}
	return siblings < fanOut && t.levels[level] < maxLevel
}

// other returns the node for the segments that find no room, and whether that is a folder.
func (t *Tree) other(parent *node, level int, isFolder bool) (*node, bool) {
	n := t.find(parent, []byte(Other), isFolder)
	if n == nil && t.levels[level] >= maxLevel { // one leaf for each parent may exceed the limit
		isFolder = false
		n = t.find(parent, []byte(Other), isFolder)
	}
	if n == nil {
		n = t.addChild(parent, level, t.label)
	}
	return n, isFolder
}

func (t *Tree) addChild(parent *node, level int, label []byte) *node {
	if parent.children == nil {
		parent.children = map[string]*node{}
	}
	n := &node{label: string(label), hash: hashOf(parent, label)}
	parent.children[n.label] = n
	if bytes.HasSuffix(label, t.separator) {
		parent.folders++
		if len(parent.literal) < maxLiteral && !bytes.ContainsRune(label, '{') {
			parent.literal = append(parent.literal, n)
		}
	} else {
		parent.leaves++
	}
	t.levels[level]++
	return n
}

// find returns the child for a segment, or nil. It leaves the child's label in t.label.
func (t *Tree) find(parent *node, segment []byte, isFolder bool) *node {
	t.label = appendLabel(t.label[:0], segment, t.separator, isFolder)
	if parent.latest == nil || parent.latest.label != string(t.label) {
		parent.latest = parent.children[string(t.label)]
	}
	return parent.latest
}

// rank adds a key to n.largest if it is large enough.
func (t *Tree) rank(n *node, name []byte, memory int64) {
	at := len(n.largest)
	for at > 0 && n.largest[at-1].Memory < memory {
		at--
	}
	if at == MaxLargest || len(name) > MaxName {
		return
	}
	if slices.ContainsFunc(n.largest, func(k Key) bool { return k.Name == string(name) }) {
		return // a scan may visit a key twice
	}
	n.largest = slices.Insert(n.largest, at, Key{string(name), memory})
	t.nameBytes += len(name)
	for len(n.largest) > MaxLargest || t.nameBytes > maxNameBytes {
		last := len(n.largest) - 1
		t.nameBytes -= len(n.largest[last].Name)
		n.largest = slices.Delete(n.largest, last, last+1)
	}
}

// Rows returns a copy of the tree. Each row comes before its children, and siblings are ordered by size, the
// largest first.
func (t *Tree) Rows() []Row { return t.root.appendChildren(nil, "", 1) }

func (n *node) appendChildren(rows []Row, prefix string, depth int) []Row {
	labels := make([]string, 0, len(n.children))
	for label, child := range n.children {
		if child.Keys > 0 { // a recount begins with empty nodes
			labels = append(labels, label)
		}
	}
	slices.SortFunc(labels, func(a, b string) int {
		return cmp.Or(cmp.Compare(n.children[b].Size(), n.children[a].Size()), cmp.Compare(a, b))
	})
	for _, label := range labels {
		child := n.children[label]
		row := Row{Prefix: prefix + label, Depth: depth, Counts: child.Counts, Largest: slices.Clone(child.largest)}
		rows = child.appendChildren(append(rows, row), row.Prefix, depth+1)
	}
	return rows
}
