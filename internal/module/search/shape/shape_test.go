package shape

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func TestRelations(t *testing.T) {
	const (
		square   = "POLYGON((0 0, 0 4, 4 4, 4 0, 0 0))"
		dateLine = "POLYGON((170 -5, 170 5, -170 5, -170 -5, 170 -5))"
		// On the sphere, the edge along latitude 60 bulges to atan(tan 60° / cos 45°) = 67.8.
		north = "POLYGON((0 10, 0 60, 90 60, 90 10, 0 10))"
	)
	for _, test := range []struct {
		a, b string
		flat bool
		want string // the relations of a to b
	}{
		{"POINT(1 1)", square, true, "intersects within"},
		{"POINT(0 1)", square, true, "intersects"},
		{"POINT(5 1)", square, true, "disjoint"},
		{square, "POLYGON((0 0, 0 1, 1 1, 0 0))", true, "contains intersects"},
		{square, "POLYGON((3 3, 3 5, 5 5, 3 3))", true, "intersects"},
		{square, square, true, "contains intersects within"},
		{"POINT(179 0)", dateLine, true, "disjoint"},
		{"POINT(179 0)", dateLine, false, "intersects within"},
		{"POINT(45 67)", north, true, "disjoint"},
		{"POINT(45 67)", north, false, "intersects within"},
		{"POINT(45 68.5)", north, false, "disjoint"},
	} {
		a, err := Parse(test.a, test.flat)
		testkit.NoError(t, err)
		b, err := Parse(test.b, test.flat)
		testkit.NoError(t, err)
		a = Decode(a.Append(nil), test.flat)

		var got []string
		for _, name := range slices.Sorted(maps.Keys(relations)) {
			if r, _ := ParseRelation(strings.ToUpper(name)); a.Is(r, b) {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%+v: got %v, want %s", test, got, test.want)
		}
		if test.want != "disjoint" && !a.Box().Intersects(b.Box()) {
			t.Errorf("%+v: the boxes are disjoint", test)
		}
	}
}

func TestInvalidShapes(t *testing.T) {
	for wkt, want := range map[string]string{
		"LINESTRING(0 0, 1 1)":                      "unknown geometry type",
		"POINT(1)":                                  "invalid geometry",
		"POINT(1e200 0)":                            "invalid geometry",
		"POLYGON((0 0, 1 1, 1 0, 0 1, 0 0))":        "invalid geometry",
		"POLYGON(" + strings.Repeat(",", maxPoints): "too many points",
	} {
		if _, err := Parse(wkt, true); fmt.Sprint(err) != want {
			t.Errorf("%.40s: got %v, want %s", wkt, err, want)
		}
	}
}
