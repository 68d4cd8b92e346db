package recovery

import "testing"

func TestOverlooked(t *testing.T) {
	backup := Copy{Origin: "g", Offset: 100}
	for name, c := range map[string]struct {
		source, inSight Copy
		refused         bool
	}{
		"a newer folder":               {backup, Copy{Origin: "g", Offset: 101, OfGroup: true}, true},
		"a newer RDB file":             {backup, Copy{Origin: "g", Offset: 101}, true},
		"the folder that was exported": {backup, Copy{Origin: "g", Offset: 100, OfGroup: true}, false},
		"a folder, and no file":        {Copy{}, Copy{Origin: "g", OfGroup: true}, true},
		"another group's folder":       {backup, Copy{Origin: "h", Offset: 1, OfGroup: true}, true},
		"an unrelated RDB file":        {backup, Copy{Origin: "h", Offset: 101}, false},
	} {
		if text := Overlooked(c.source, "a", []Copy{c.inSight}); (text != "") != c.refused {
			t.Errorf("%s: Overlooked = %q, want refused = %v", name, text, c.refused)
		}
	}
}
