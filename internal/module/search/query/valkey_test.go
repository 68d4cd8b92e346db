package query

import (
	"testing"

	"sigrun/internal/module/search/analysis"
)

func TestTranslate(t *testing.T) {
	for src, want := range map[string]string{
		`@g:{a-b@c | d e* |\}}`:        `@g:{a\-b\@c | d\ e* |\}}`,
		`@g:{$p|"a|b"| *end }`:         `@g:{$p|"a|b"| *end }`,
		`"x:{a-b}" a=>{$weight: 0.5}`:  `"x:{a-b}" a=>{$weight: 0.5}`,
		`@g:{grün-weiß`:                `@g:{grün\-weiß`,
		`-a-b ~#c (d.e|-f) @t:-g`:      `-a\-b ~\#c (d\.e|-f) @t:-g`,
		`a,b c_d $p_q @n_m:[-1.5 +2] `: `a,b c d $p_q @n_m:[-1.5 +2] `,
		`@n>=1.5 a=>[KNN 1 @v $q]`:     `@n>=1.5 a=>[KNN 1 @v $q]`,
	} {
		if got := translate(src, true, analysis.NewSeparators(",_")); got != want {
			t.Errorf("%s\n got %s\nwant %s", src, got, want)
		}
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add(`@g:{a-b | $p | "q" | w'x*'} c-d\`)
	f.Fuzz(func(t *testing.T, src string) {
		if got := translate(src, true, analysis.NewSeparators("_")); len(got) < len(src) || len(got) > 2*len(src) {
			t.Errorf("translate(%q) = %q, want one to two times the input's length", src, got)
		}
	})
}
