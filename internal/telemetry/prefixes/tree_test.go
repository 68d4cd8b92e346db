package prefixes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/glob"
	"sigrun/internal/base/rng"
)

func TestShape(t *testing.T) {
	for key, want := range map[string]string{
		"user:42:cart":                             "user:{n}:cart",
		"{42}:v2:oauth2":                           "{n}:v2:oauth2",
		"hits:2026-12-30:10.0.0.7":                 "hits:{n}:{n}",
		"job:0b9e6f1c-2a44-4c8e-9d57-3f1b7c0a5e21": "job:{id}",
		"sess:Zk3mQp8xTn2vLw9rYb":                  "sess:{id}",
		"by-mail:ada@example.com":                  "by-mail:{id}",
		"order_100234::facade":                     "order_{n}::facade",
		"notification_preferences":                 "notification_preferences",
	} {
		if got := Shape(key, ":"); got != want {
			t.Errorf("%s has the shape %s, want %s", key, got, want)
		}
	}
}

// In the reference model, a key counts under every prefix of its Shape.
func TestTreeCountsLikeAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		separator := rapid.SampledFrom([]string{":", "/", "*", "::"}).Draw(t, "separator")
		tag := "{t" + separator
		words := []string{"", "a", `[\?`, "7", "81", "x900", "\xff", tag + "a}", tag + "7}", tag + "81}"}
		segments := rapid.SliceOfN(rapid.SampledFrom(words), 1, 8)
		names := rapid.Map(segments, func(s []string) string { return strings.Join(s, separator) })
		keys := rapid.SliceOfDistinct(names, rapid.ID).Draw(t, "keys")
		tree, model := NewTree(separator), map[string][]Key{}
		for i, key := range keys {
			tree.Add([]byte(key), int64(i), 0, false)
			parts := strings.SplitAfter(strings.ReplaceAll(Shape(key, separator), tag, "TAG"), separator)
			for depth := 1; depth <= min(len(parts), MaxDepth); depth++ {
				prefix := strings.ReplaceAll(strings.Join(parts[:depth], ""), "TAG", tag)
				if parts[depth-1] == "" {
					prefix += Empty
				}
				model[prefix] = append(model[prefix], Key{key, int64(i)})
			}
		}
		rows := tree.Rows()
		if len(rows) != len(model) {
			t.Fatalf("%d rows, want %d", len(rows), len(model))
		}
		for _, row := range rows {
			checkRow(t, row, separator, model[row.Prefix], keys)
		}
	})
}

// checkRow verifies a row. own is its keys in ascending order of memory, and all is every key in the tree.
func checkRow(t *rapid.T, row Row, separator string, own []Key, all []string) {
	var want Counts
	for _, k := range own {
		want.Add(Counts{Keys: 1, Memory: k.Memory, NoTTL: 1})
	}
	slices.Reverse(own)
	if row.Counts != want || row.Largest != nil && !slices.Equal(row.Largest, own[:min(len(own), MaxLargest)]) {
		t.Fatalf("row = %+v, want counts %+v and the largest of %v", row, want, own)
	}
	for _, key := range all {
		isOwn := slices.ContainsFunc(own, func(k Key) bool { return k.Name == key })
		pattern := Glob(row.Prefix, separator)
		matches := pattern == "*" || glob.Match([]byte(pattern), []byte(key))
		if Covers(row.Prefix, separator, key) != isOwn || isOwn && !matches {
			t.Fatalf("Covers or Glob is wrong for key %q and row %q, want covered = %v", key, row.Prefix, isOwn)
		}
	}
}

func TestTreeIsBoundedAndLosesNoKey(t *testing.T) {
	const keys = 60_000
	tree, random := NewTree(":"), rng.New(1)
	word := func() string {
		return fmt.Sprintf("%c%c%c", 'g'+random.Uint64n(20), 'g'+random.Uint64n(20), 'g'+random.Uint64n(20))
	}
	for i := range keys {
		name := word()
		for range i % 9 {
			name = "bushy:" + word() + ":" + strings.TrimPrefix(name, "bushy:")
		}
		tree.Add([]byte(name+strings.Repeat("z", i%2*400)), 1, 0, true)
	}
	tree.Add([]byte("late:huge"), 1<<30, 0, true)

	rows := tree.Rows()
	if first := rows[0]; first.Prefix != "late:" || first.Keys != 1 {
		t.Errorf("first row = %+v, want prefix late: with 1 key", first)
	}
	var inLeaves int64
	names := 0
	for i, row := range rows {
		if i+1 == len(rows) || rows[i+1].Depth <= row.Depth {
			inLeaves += row.Keys
		}
		for _, k := range row.Largest {
			names += len(k.Name)
		}
	}
	if inLeaves != keys+1 || len(rows) > 2*MaxDepth*maxLevel || names > maxNameBytes {
		t.Errorf("%d keys, %d rows, %d bytes of names, want %d, <= %d, <= %d",
			inLeaves, len(rows), names, keys+1, 2*MaxDepth*maxLevel, maxNameBytes)
	}
}

func TestHashTagsAreNotSplit(t *testing.T) {
	for key, want := range map[string][]string{
		"{portal:co}":     {"{portal:co}"},
		"{portal:co}:7":   {"{portal:co}:", "{portal:co}:{n}"},
		"a:b{user:42}c:d": {"a:", "a:b{user:{n}}c:", "a:b{user:{n}}c:d"},
		"{a}{b:}:c":       {"{a}{b:}:", "{a}{b:}:c"},
		"{unclosed:7:a":   {"{unclosed:", "{unclosed:{n}:", "{unclosed:{n}:a"},
		"{}:a}":           {"{}:", "{}:a}"},

		"{job:" + strings.Repeat("a1", 32) + "}": {"{job:{id}}"},
		"{" + strings.Repeat("long:", 20) + "}":  {"{id}"},
	} {
		tree := NewTree(":")
		tree.Add([]byte(key), 1, 0, false)
		var got []string
		for _, row := range tree.Rows() {
			got = append(got, row.Prefix)
			if !Covers(row.Prefix, ":", key) || !glob.Match([]byte(Glob(row.Prefix, ":")), []byte(key)) {
				t.Errorf("the row %s does not list %s", row.Prefix, key)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the rows %q, want %q", key, got, want)
		}
	}
}

func TestCovers(t *testing.T) {
	for prefix, want := range map[string]bool{
		"{other}": true, "{other}:": true, "{other}:c": true, "{a:b}:{other}": true,
		"": false, "{a:": false, "{a:b}": false, "{other}:d": false, "{a:b}:c:": false, "{a:b}:{other}:": false,
	} {
		if got := Covers(prefix, ":", "{a:b}:c"); got != want {
			t.Errorf("Covers(%q) = %v, want %v", prefix, got, want)
		}
	}
}
