package analysis

import (
	"strings"
	"unicode/utf8"
)

// The Go port of Snowball lacks some of the languages that Redis Search has. They get light stemmers, which remove only
// the endings of inflection. For retrieval, that does about as well as to remove derivation too (Savoy, "Light Stemming
// Approaches for the French, Portuguese, German and Hungarian Languages", 2006).

// lightStemmer unifies the spelling of a word, and then removes endings.
type lightStemmer struct {
	spelling string   // "a=b" replaces a by b
	minStem  int      // the characters that have to remain
	steps    []string // lists of endings; each step removes the longest match
}

func (s *lightStemmer) stem(word string) string {
	for pair := range strings.FieldsSeq(s.spelling) {
		from, to, _ := strings.Cut(pair, "=")
		word = strings.ReplaceAll(word, from, to)
	}
	for _, endings := range s.steps {
		word = cutLongestEnding(word, endings, s.minStem)
	}
	return word
}

// cutLongestEnding removes the longest of the endings that leaves minStem characters.
func cutLongestEnding(word, endings string, minStem int) string {
	shortest := word
	for ending := range strings.FieldsSeq(endings) {
		stem, found := strings.CutSuffix(word, ending)
		if found && len(stem) < len(shortest) && utf8.RuneCountInString(stem) >= minStem {
			shortest = stem
		}
	}
	return shortest
}

var armenian = lightStemmer{minStem: 3, steps: []string{
	"ը ն ս դ", // articles
	"ի ու ա վա ից ուց ով ում ոջ ոց եց եցի եցիր եցինք եցիք ացի աց ավ ել ալ ած ող ելու ալու ելիս եմ ենք եք",
	"եր ներ ությ ությու ություն ությամբ",
}}

var basque = lightStemmer{minStem: 3, steps: []string{
	`k ek en ren aren ri ari ei rekin arekin ekin rentzat arentzat entzat z az ez n an ean etan tan ko eko etako
	tik etik etatik ra era etara rako erako raino eraino rantz rik ik rengan arengan engan`,
	"a",
	"e tu du tze",
}}

var catalan = lightStemmer{spelling: "à=a è=e é=e í=i ï=i ò=o ó=o ú=u ü=u ç=c ·=", minStem: 3, steps: []string{
	"ment",
	`a e i o s es os ar er re ir at ada ats ades it ida its ides ut uda uts udes ant ent int em eu im iu en in is
	ava aves avem aveu aven ia ies iem ieu ien are aras ara arem areu aran aria aries arien ire ira iran iria
	es essis essim essin eix eixo eixes eixen eixi io ions`,
}}

var greek = lightStemmer{spelling: "ά=α έ=ε ή=η ί=ι ϊ=ι ΐ=ι ό=ο ύ=υ ϋ=υ ΰ=υ ώ=ω ς=σ", minStem: 3, steps: []string{
	`α ε η ι ο υ ω ασ εσ ησ οσ υσ ωσ ον οι ου ουσ ων ια ιο ιοσ ιοι ιου ιουσ ιων ιασ ιεσ εισ εων εωσ ει ειτε ετε
	ουμε ουν ουνε αμε ατε αν ανε αω αει ομαι εσαι εται ομαστε εστε ονται ομουν οταν ονταν οντασ ωντασ ουσα ουσε ουσαν
	ησα ησε ησαν ησω ησει ησεισ ησουμε ησουν ηκα ηκε ηκαν ματα ματοσ ματων μα`,
}}

// The endings of Hindi follow Ramanathan and Rao, "A Lightweight Stemmer for Hindi", 2003.
var hindi = lightStemmer{spelling: "ँ=ं", minStem: 2, steps: []string{
	`ा ि ी ु ू े ो ां ीं ें ों ाओं ाएं ुओं ुएं ुआं ियां ियों ाइयां ाइयों ताएं ताओं नाएं नाओं
	ता ती ते तीं ना नी ने कर ाता ाती ाते ातीं ाना ाने ाकर ाया ाई ाईं ाए ाओ िए ाइए
	ूंगा ूंगी ेगा ेगी ेंगे ेंगी ोगे ोगी ाऊंगा ाऊंगी ाएगा ाएगी ाएंगे ाएंगी ाओगे ाओगी`,
}}

var lithuanian = lightStemmer{minStem: 3, steps: []string{
	`a ą e ę ė i į y o u ų as is ys us es ės os ai ei ui au am ams oms ėms ims ums iems ais omis ėmis imis umis
	oje ėje yje uje ame uose ose ėse yse aus ies imi umi ia ią io iu ių ias ios ius iai iui iau iam iams ioms iais
	iomis ioje iame iuose iose iaus ti ate ome ote ėme ėte ime ite davo davau siu si sime site tų`,
}}

var nepali = lightStemmer{minStem: 2, steps: []string{
	"ले लाई को का की मा बाट सँग संग देखि सम्म द्वारा तिर माथि", // postpositions
	"हरू हरु", // the plural
	"छ छु छन् छौं छौ छे छिन् यो ेको ेका ेकी एको एका एकी ने नु दै ेर ्छ ्छन् ्छु ्यो ्ने ्नु ्दै े",
}}

// Serbian has two scripts, whose words get the same stems.
var serbian = lightStemmer{
	spelling: `а=a б=b в=v г=g д=d ђ=đ е=e ж=ž з=z и=i ј=j к=k л=l љ=lj м=m н=n њ=nj о=o п=p р=r с=s т=t ћ=ć у=u ф=f
	х=h ц=c ч=č џ=dž ш=š`,
	minStem: 3,
	steps: []string{
		`a e i o u om em ama ima ovi ova ove ovima evi eva eve evima og oga eg ega ome omu oj ih im
		ati iti eti am aš amo ate aju iš imo ite eš emo ete ao ala alo ali ale io ila ilo ili ile`,
	},
}

// Yiddish is written with or without points and ligatures, and five letters have another form at the end of a word.
var yiddish = lightStemmer{
	spelling: "\u05b4= \u05b7= \u05b8= \u05bc= \u05bf= \u05c2= װ=וו ױ=וי ײ=יי ך=כ ם=מ ן=נ ף=פ ץ=צ",
	minStem:  3,
	steps: []string{
		"נ ע ס ט " + "ענ ער עס עמ סט " + "ימ ות " + "נדיק ענדיק לעכ",
	},
}
