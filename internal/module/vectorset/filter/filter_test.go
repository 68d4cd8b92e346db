package filter

import "testing"

const document = `{"s":"a\"b","u":"\u00e9","yes":true,"n":0.002,"l":[1,"x"]}`

// cases go beyond what Redis understands. The tests of vsetcmd compare the rest with it.
var cases = map[string]bool{
	`.s == "a\"b"`:   true,
	`.u == "é"`:      true,
	`.yes == true`:   true,
	`.yes == false`:  false,
	`.n > 1e-3`:      true,
	`!!("x" in .l)`:  true,
	`(.yes == null)`: false,
}

func TestCases(t *testing.T) {
	for src, want := range cases {
		f, _ := Compile([]byte(src), nil)
		if f == nil || f.Match([]byte(document)) != want {
			t.Fatalf("%s is not %v", src, want)
		}
		doc := []byte(document)
		if n := testing.AllocsPerRun(10, func() { f.Match(doc) }); n != 0 {
			t.Errorf("%s allocates %v times, want 0", src, n)
		}
	}
}

// TestSortedListsAgreeWithOthers compares a list in the filter with the same one in the attributes.
func TestSortedListsAgreeWithOthers(t *testing.T) {
	values := []string{`0`, `-0.0`, `1`, `2.5`, `"1"`, `"2.50"`, `"x"`, `"y"`, `""`, `"nan"`}
	for _, wanted := range append(values, `null`, `true`, `[1]`) {
		for i, first := range values {
			for _, second := range values[i:] {
				list := "[" + second + "," + first + "]"
				doc := []byte(`{"a":` + wanted + `,"l":` + list + `}`)
				literal, _ := Compile([]byte(".a in "+list), nil)
				member, _ := Compile([]byte(".a in .l"), nil)
				if literal.Match(doc) != member.Match(doc) {
					t.Errorf("%s in %s is %v", wanted, list, literal.Match(doc))
				}
			}
		}
	}
}

func FuzzFilter(f *testing.F) {
	for src := range cases {
		f.Add(src, document)
		f.Add(src[:len(src)-1], document[1:])
	}
	f.Fuzz(func(_ *testing.T, src, json string) {
		if f, _ := Compile([]byte(src), nil); f != nil {
			f.Match([]byte(json))
		}
	})
}
