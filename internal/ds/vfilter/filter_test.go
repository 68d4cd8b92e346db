package vfilter

import "testing"

const document = `{"s":"a\"b","u":"\u00e9","yes":true,"n":0.002,"l":[1,"x"]}`

// cases go beyond what Redis understands. test/modules compares the rest with it.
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
		f, _ := Compile([]byte(src))
		if f == nil || f.Match([]byte(document)) != want {
			t.Fatalf("%s is not %v", src, want)
		}
		doc := []byte(document)
		if n := testing.AllocsPerRun(10, func() { f.Match(doc) }); n != 0 {
			t.Errorf("%s allocates %v times", src, n)
		}
	}
}

func FuzzFilter(f *testing.F) {
	for src := range cases {
		f.Add(src, document)
		f.Add(src[:len(src)-1], document[1:])
	}
	f.Fuzz(func(_ *testing.T, src, json string) {
		if f, _ := Compile([]byte(src)); f != nil {
			f.Match([]byte(json))
		}
	})
}
