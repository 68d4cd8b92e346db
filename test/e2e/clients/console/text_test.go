package console

import "testing"

// holds waits until the focused field has this text.
func (p *page) holds(text string) *page {
	p.t.Helper()
	return p.until("document.activeElement.value === %s", text)
}

func TestOnlyInvisibleCharactersAreEscaped(t *testing.T) {
	n, p := openServer(t)
	for value, shown := range map[string]string{
		"Tromsø\r\n東京 🫐": `Tromsø\r` + "\n東京 🫐",
		"é\r\\r":         `é\r\\r`,
		"\ufeffé\u202e":  `\xef\xbb\xbfé\xe2\x80\xae`,
	} {
		n.Do("SET", "k", value)
		p.key("k").sees(shown).click("Edit").holds(shown).sees("Nothing has changed").press("!").save()
		if got := n.Do("GET", "k").Text; got != value+"!" {
			t.Errorf("the edited value is %q, want %q", got, value+"!")
		}
	}

	const name = "blå\r\n\u2028"
	n.Do("HSET", name, "città\t", "Kraków\r\n")
	p.key(name).sees(`"blå\r\n\xe2\x80\xa8"`, `"città\t"`, `"Kraków\r\n"`).click("Rename").sees("Nothing has changed")
	command := p.fill("New name", "moved").eval("document.querySelector('dialog .commands').textContent")
	p.click("Cancel").enter(command).sees("(integer) 1")
	n.Expect(":1", "EXISTS", "moved")
}
