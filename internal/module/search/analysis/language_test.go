package analysis

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"sigrun/internal/base/rng"
)

func TestFormsOfAWordShareAStem(t *testing.T) {
	for name, words := range map[string][]string{
		"armenian":   {"քաղաք քաղաքը քաղաքի քաղաքներ քաղաքներում", "կարդալ կարդացի"},
		"basque":     {"etxe etxea etxeak etxean etxearen etxeetan", "mendi mendia menditik"},
		"catalan":    {"ciutat ciutats", "cantar canto cantava cantàvem", "gat gata gats"},
		"greek":      {"άνθρωπος ανθρώπου άνθρωποι ανθρώπων", "γράφω γράφουμε", "πρόβλημα προβλήματα"},
		"hindi":      {"लड़का लड़के लड़कों लड़कियाँ", "किताब किताबें किताबों"},
		"indonesian": {"buku bukunya", "tulis menulis ditulis penulis tulisan", "main bermain permainan"},
		"lithuanian": {"namas namo namui namai namuose", "knyga knygos knygų"},
		"malay":      {"niaga berniaga perniagaan", "sapu menyapu"},
		"nepali":     {"किताब किताबहरू किताबहरूलाई किताबमा", "गर्छ गर्ने गरेको"},
		"serbian":    {"grad grada gradovi gradovima градови", "knjiga knjige књигама"},
		"tagalog":    {"sulat sumulat sinulat susulat nagsusulat sulatin", "basa bumasa basahin"},
		"yiddish":    {"קינד קינדער", "שרײַב שרײַבן שרײבט"},
	} {
		l, _ := ParseLanguage([]byte(name))
		var stems []string
		for _, forms := range words {
			stem := l.Stem(strings.Fields(forms)[0])
			for form := range strings.FieldsSeq(forms) {
				if got := l.Stem(form); got != stem {
					t.Errorf("%s: %s has the stem %s, want %s", name, form, got, stem)
				}
			}
			if slices.Contains(stems, stem) {
				t.Errorf("%s: different words share the stem %s", name, stem)
			}
			stems = append(stems, stem)
		}
	}
}

func TestAnyWordHasAStem(t *testing.T) {
	r := rng.New(1)
	for i := range 10000 {
		l, word := Language(i%Languages), string(randomWord(r, "aimnupeгς·ाן\u05b7"))
		if stem := l.Stem(word); !utf8.ValidString(stem) || (stem == "") != (word == "") {
			t.Fatalf("%v: stem of %q = %q, want valid UTF-8, empty only for an empty word", l, word, stem)
		}
	}
}
