package console

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"sigrun/internal/testkit"
)

// fragileJSON would not survive JSON.parse and JSON.stringify.
const fragileJSON = `{"id":9007199254740993,"2":[1.50,-0,1E+2,{},[]],"s":"\u00e9\/ é\"{,: \\","id":[true,null]}`

// reformat returns what encoding/json makes of a text, indented and compact. Both are empty if the text is invalid.
func reformat(text string) [2]string {
	var indented, compact bytes.Buffer
	if json.Compact(&compact, []byte(text)) != nil || json.Indent(&indented, compact.Bytes(), "", "  ") != nil {
		return [2]string{}
	}
	return [2]string{indented.String(), compact.String()}
}

// The texts are all truncations of a document, and its variants with one character deleted, inserted or replaced.
func TestJSONSyntaxAgreesWithGo(t *testing.T) {
	_, p := openServer(t)
	var texts []string
	document := []rune(fragileJSON)
	for i := range document {
		before, rest, after := string(document[:i]), string(document[i:]), string(document[i+1:])
		texts = append(texts, before, rest, before+after)
		for c := range strings.SplitSeq("{}[],:\"\\0-.ex \n\r\t\x01\u00a0\u2028", "") {
			texts = append(texts, before+c+rest, before+c+after)
		}
	}
	input, err := json.Marshal(texts)
	testkit.NoError(t, err)
	output := p.eval(`import('./lib/json.js').then(({ findError, format, minify }) => JSON.stringify(
		JSON.parse(%s).map((text) => findError(text) ? ['', ''] : [format(text), minify(text)])))`, string(input))
	var got [][2]string
	testkit.NoError(t, json.Unmarshal([]byte(output), &got))
	for i, text := range texts {
		if want := reformat(text); got[i] != want {
			t.Fatalf("%q: got %q, want %q", text, got[i], want)
		}
	}
}

func TestJSONInsideOtherTypes(t *testing.T) {
	n, p := openServer(t)
	indented := reformat(fragileJSON)[0]
	for _, c := range []struct{ write, read, value string }{
		{"SET k", "GET k", fragileJSON + " "},
		{"HSET k f", "HGET k f", indented},
		{"RPUSH k", "LINDEX k 0", strings.ReplaceAll(indented, "\n", "\r\n")},
	} {
		n.Run("DEL k")
		n.Do(slices.Concat(strings.Fields(c.write), []string{c.value})...)
		p.key("k").click("Edit").sees("Valid JSON", "Nothing has changed").click("Format").click("Minify").save()
		if got := n.Ask(c.read).Text; got != fragileJSON {
			t.Errorf("%q has become %q, want %q", c.value, got, fragileJSON)
		}
	}
	p.key("k").click("Edit").click("Format").holds(indented).eval("document.execCommand('undo')")
	p.holds(fragileJSON).fill("Value", `{"a"`).sees("Line 1, column 5").save() // a string need not be JSON
	n.Expect("$4\r\n"+`{"a"`, "LINDEX", "k", "0")
	p.key("k").click("Edit").fill("Value", "").press(`say "{`).holds(`say "{`).lacks("Minify")
}

func TestJSONEditor(t *testing.T) {
	n, p := openServer(t)
	n.Run("JSON.SET k $ 1")
	p.key("k").click("Edit").fill("JSON", "").press("{").holds("{}").press(kb.Backspace).holds("")
	p.press("{\r" + `"a[\"": [1],` + "\r" + `"b": [` + "\rtrue")
	p.holds("{\n  \"a[\\\"\": [1],\n  \"b\": [\n    true\n  ]\n}").sees("Valid JSON")
	const painted = "[...document.querySelectorAll(%s)].map((e) => e.textContent).join(' ') === %s"
	p.until(painted, ".editor .json-name", `"a[\"" "b"`).until(painted, ".editor .json-literal", "1 true")

	p.press(",").click("Line 5, column 3: expected a value").until(painted, ".editor .json-error", "]")
	p.until(painted, ".editor .matched", "[ ]").until("document.querySelector('dialog .primary').disabled")
	p.fits("json-error").press("2").save()
	if got := n.Run("JSON.GET k").Text; got != `{"a[\"":[1],"b":[true,2]}` {
		t.Errorf("the document is %s, want %s", got, `{"a[\"":[1],"b":[true,2]}`)
	}
}

func TestLargeJSONIsStillValidatedAndFormatted(t *testing.T) {
	n, p := openServer(t)
	large := "[" + strings.Repeat(fragileJSON+",", 1000) + "0]"
	n.Do("SET", "k", large)
	p.key("k").click("Edit").sees("Valid JSON").click("Format").save()
	if n.Run("GET k").Text != reformat(large)[0] {
		t.Error("the value differs from what encoding/json makes of it")
	}
}

func TestEditorFollowsTheCaretInALongDocument(t *testing.T) {
	n, p := openServer(t)
	document := reformat("[" + strings.Repeat(fragileJSON+",", 10) + "0]")[0]
	n.Do("SET", "k", document)
	const layers = "[...document.querySelectorAll('.editor :is(pre, textarea)')]"
	p.key("k").click("Edit").holds(document).press(" \r\r\r\r")
	p.until(layers + ".every((e) => e.scrollTop > 0 && e.scrollHeight - e.scrollTop - e.clientHeight < 15)")
	p.fill("Value", "[,"+document).click("Line 1, column 2: expected a value or ']'")
	p.until(layers + ".every((e) => e.scrollTop < 15)")
}

func TestTypedBracketsAreNotDoubled(t *testing.T) {
	n, p := openServer(t)
	n.Run("JSON.SET k $ 1")
	p.key("k").click("Edit").fill("JSON", "").press("{\r\"a\": [\r1\r]\r}").holds("{\n  \"a\": [\n    1\n  ]\n}")
}
