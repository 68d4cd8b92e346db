package jsoncmd

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// node is a value with an identity. An edit of one node cannot move another, so the model needs no order of edits.
type node struct {
	scalar   any // unused for a container
	elements []*node
	members  map[string]*node
	deleted  bool
}

func newNode(v jsondoc.Value) *node {
	n := &node{}
	switch v.Kind() {
	case jsondoc.Array:
		n.elements = []*node{}
		for element := range v.Elements() {
			n.elements = append(n.elements, newNode(element))
		}
	case jsondoc.Object:
		n.members = map[string]*node{}
		for name, member := range v.Members() {
			n.members[string(name)] = newNode(member)
		}
	default:
		_ = json.Unmarshal(v.AppendText(nil), &n.scalar) // the comparison shows a failure
	}
	return n
}

// at returns the node for the value at a place below v, of which n was made.
func (n *node) at(v jsondoc.Value, place jsondoc.Place) *node {
	for _, i := range place {
		if n.members != nil {
			n = n.members[string(v.Name(int(i)))]
		} else {
			n = n.elements[i]
		}
		v = v.Child(int(i))
	}
	return n
}

// plain returns what encoding/json would make of n.
func (n *node) plain() any {
	elements, members := []any{}, map[string]any{}
	for _, element := range n.elements {
		if !element.deleted {
			elements = append(elements, element.plain())
		}
	}
	for name, member := range n.members {
		if !member.deleted {
			members[name] = member.plain()
		}
	}
	switch {
	case n.elements != nil:
		return elements
	case n.members != nil:
		return members
	}
	return n.scalar
}

// editScalar makes an edit of the nodes whose scalar has the type T.
func editScalar[T any](change func(T) T) func(*node) {
	return func(n *node) {
		if old, ok := n.scalar.(T); ok {
			n.scalar = change(old)
		}
	}
}

func editArray(change func([]*node) []*node) func(*node) {
	return func(n *node) {
		if n.elements != nil {
			n.elements = change(n.elements)
		}
	}
}

// modelEdits has what each command does to a node, each time that the path selects it.
var modelEdits = map[string]func(*node){
	"json.del":           func(n *node) { n.deleted = true },
	"json.set 7":         func(n *node) { *n = node{scalar: 7.0} },
	"json.merge 7":       func(n *node) { *n = node{scalar: 7.0} },
	"json.numincrby 1":   editScalar(func(x float64) float64 { return x + 1 }),
	"json.toggle":        editScalar(func(b bool) bool { return !b }),
	`json.strappend "y"`: editScalar(func(s string) string { return s + "y" }),
	"json.arrappend 7":   editArray(func(a []*node) []*node { return append(a, &node{scalar: 7.0}) }),
	"json.arrinsert 0 7": editArray(func(a []*node) []*node { return slices.Insert(a, 0, &node{scalar: 7.0}) }),
	"json.arrpop 0":      editArray(func(a []*node) []*node { return a[min(1, len(a)):] }),
	"json.arrtrim 1 9":   editArray(func(a []*node) []*node { return a[min(1, len(a)):] }),
	`json.merge {"a":null,"c":7}`: func(n *node) {
		if n.members == nil {
			*n = node{members: map[string]*node{}}
		}
		delete(n.members, "a")
		n.members["c"] = &node{scalar: 7.0}
	},
	"json.clear": func(n *node) {
		editScalar(func(float64) float64 { return 0 })(n)
		n.elements = n.elements[:0]
		clear(n.members)
	},
}

func randomValue(r moduletest.Rand, depth int) string {
	if depth == 0 {
		return moduletest.Pick(r, "1", "2", "true", `"x"`, "[]", moduletest.JSONString(600))
	}
	a, b, c := randomValue(r, depth-1), randomValue(r, r.IntN(depth)), randomValue(r, r.IntN(depth))
	return moduletest.Pick(r, "["+b+","+a+","+c+"]", `{"a":`+a+`,"b":`+b+`,"c":`+c+"}")
}

func TestWritesThroughOverlappingPaths(t *testing.T) {
	r, chance := newRig(t, 0), moduletest.NewRand(1)
	segments := []string{"..*", "..a", "..[2,0,-1]", "[*,*]", "['a',0,'a',-3]", "[::-1,1:]", "..[?@.a,?@>1]"}
	commands := slices.Sorted(maps.Keys(modelEdits))

	for range testkit.Cases(300, 10_000) {
		text := `{"kept":0,"v":` + randomValue(chance, 3) + "}"
		path := "$.v" + moduletest.Pick(chance, segments...) + moduletest.Pick(chance, append(segments, "", "", "")...)
		command := moduletest.Pick(chance, commands...)

		root, err := new(jsondoc.Parser).Parse([]byte(text))
		testkit.NoError(t, err)
		parsed, err := jsonpath.Parse([]byte(path))
		testkit.NoError(t, err)
		model := newNode(root)
		var selected []*node
		var finder jsonpath.Finder
		testkit.NoError(t, finder.Each(parsed, root, func(jsondoc.Value) bool {
			selected = append(selected, model.at(root, finder.Place()))
			return true
		}))
		for _, n := range selected {
			modelEdits[command](n)
		}

		r.Do("json.set", "k", "$", text)
		r.Do(slices.Insert(strings.Fields(command), 1, "k", path)...)
		var got any
		testkit.NoError(t, json.Unmarshal([]byte(r.Ask(t, "json.get", "k").Text), &got))
		if want := model.plain(); !reflect.DeepEqual(got, want) {
			t.Fatalf("%s at %s in %s\n got %v\nwant %v", command, path, text, got, want)
		}
	}
}
