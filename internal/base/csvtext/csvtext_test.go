package csvtext

import "testing"

func TestField(t *testing.T) {
	for text, want := range map[string]string{
		"": `""`, "a": "a", "'tis": "'tis", "-1.5e-7": "-1.5e-7", "a=b": "a=b",
		`a"b`: `"a""b"`, "a,b": `"a,b"`, "a;=b": `"a;=b"`, "a\n": "\"a\n\"",
		"=1": `"'=1"`, "+1": `"'+1"`, "-1+1": `"'-1+1"`, "-inf": `"'-inf"`, "@a": `"'@a"`,
		" =1": `"' =1"`, "\t=1": "\"'\t=1\"", "'=1": `"''=1"`,
	} {
		if got := Field(text); got != want {
			t.Errorf("Field(%q) = %s, want %s", text, got, want)
		}
	}
}
