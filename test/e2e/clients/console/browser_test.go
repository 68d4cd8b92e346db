package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"sigrun/internal/testkit"
)

// browser is the one Chromium of all tests. Each test has its own port, and so its own storage.
var browser struct {
	once sync.Once
	ctx  context.Context
	err  error
	stop func()
}

func TestMain(m *testing.M) {
	m.Run()
	if browser.stop != nil {
		browser.stop()
	}
}

// needBrowser skips the test unless it can have Chromium.
func needBrowser(t *testing.T) {
	t.Helper()
	testkit.Long(t, "it needs Chromium")
	path, err := exec.LookPath(cmp.Or(os.Getenv("SIGRUN_CHROMIUM"), "chromium"))
	if err != nil && os.Getenv("CI") != "true" {
		testkit.NotRun(t, err)
	}
	testkit.NoError(t, err)
	browser.once.Do(func() {
		options := append(chromedp.DefaultExecAllocatorOptions[:],
			chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.WSURLReadTimeout(2*time.Minute),
			chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.Flag("no-proxy-server", true),
			chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true),
			chromedp.Flag("host-resolver-rules", "MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
		allocator, stopAllocator := chromedp.NewExecAllocator(context.Background(), options...)
		ctx, stop := chromedp.NewContext(allocator)
		browser.ctx, browser.err = ctx, chromedp.Do(ctx)
		browser.stop = func() {
			stop()
			stopAllocator()
		}
	})
	testkit.NoError(t, browser.err)
}

// page is a tab. An exception in it fails the test.
type page struct {
	t   *testing.T
	ctx context.Context
}

func openPage(t *testing.T, address string) *page {
	t.Helper()
	needBrowser(t)
	ctx, closeTab := chromedp.NewContext(browser.ctx, chromedp.WithNewWindow(true))
	p := &page{t, ctx}
	testkit.NoError(t, chromedp.Do(ctx, chromedp.EmulateViewport(1440, 900)))
	var watcher sync.WaitGroup
	messages := chromedp.Console(ctx)
	watcher.Go(func() {
		for m := range messages {
			if m.Type == chromedp.ConsoleException {
				t.Errorf("the page has thrown: %+v", m)
			}
		}
	})
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the page shows:\n%.4000s", p.text())
		}
		closeTab()
		watcher.Wait()
	})
	p.do(chromedp.Navigate(address))
	return p
}

// open signs in with the printed link.
func (c *running) open() *page {
	c.t.Helper()
	return openPage(c.t, c.Link()).sees("Sign out")
}

func (c *running) openAs(user, password string) *page {
	c.t.Helper()
	return openPage(c.t, c.URL()).fill("User", user).fill("Password", password).click("Sign in").sees("Sign out")
}

func (p *page) do(action chromedp.Action[chromedp.Void]) *page {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
	defer cancel()
	testkit.NoError(p.t, chromedp.Do(ctx, action))
	return p
}

// eval returns the value of an expression as text. Each %s in it takes an argument as JSON.
func (p *page) eval(expression string, args ...string) string {
	p.t.Helper()
	var literals []any
	for _, arg := range args {
		literal, _ := json.Marshal(arg)
		literals = append(literals, literal)
	}
	ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
	defer cancel()
	script := "(async () => String(await (" + fmt.Sprintf(expression, literals...) + ")))()"
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	testkit.NoError(p.t, err)
	return text
}

// poll is testkit.Eventually with pauses, in which the browser gets on with its work.
func (p *page) poll(what string, cond func() bool) {
	p.t.Helper()
	testkit.Eventually(p.t, what, func() bool {
		holds := cond()
		if !holds {
			<-time.After(25 * time.Millisecond)
		}
		return holds
	})
}

// until waits for an expression to be true.
func (p *page) until(expression string, args ...string) *page {
	p.t.Helper()
	p.poll(fmt.Sprint(expression, args), func() bool { return p.eval(expression, args...) == "true" })
	return p
}

func (p *page) text() string { return p.eval("document.body.innerText") }

func (p *page) sees(texts ...string) *page {
	p.t.Helper()
	p.poll(fmt.Sprintf("the texts %q", texts), func() bool { return containsAll(p.text(), texts) })
	return p
}

func (p *page) lacks(text string) *page {
	p.t.Helper()
	if strings.Contains(p.settled().text(), text) {
		p.t.Fatalf("the page shows %q, want it absent", text)
	}
	return p
}

// settled waits until every panel has its content.
func (p *page) settled() *page {
	p.t.Helper()
	return p.until("!document.querySelector('[aria-busy]')")
}

// withoutProblems fails if a panel shows an error.
func (p *page) withoutProblems() *page {
	p.t.Helper()
	if text := p.settled().eval("document.querySelector('.problem')?.innerText ?? ''"); text != "" {
		p.t.Fatalf("a panel shows the error %s", text)
	}
	return p
}

// visit shows the view with this fragment, also if it is the present one.
func (p *page) visit(fragment string) *page {
	p.t.Helper()
	p.eval("history.pushState(null, '', %s), dispatchEvent(new HashChangeEvent('hashchange'))", "#"+fragment)
	return p
}

// key shows the value of a key.
func (p *page) key(name string) *page {
	p.t.Helper()
	var characters []rune
	for _, b := range []byte(name) {
		characters = append(characters, rune(b))
	}
	return p.visit("keys?key=" + url.QueryEscape(string(characters))).settled()
}

// reachable is where a user can act.
const reachable = "(document.querySelector('dialog') ?? document)"

// click waits for a button, a link or a row of the tree with exactly this text, and clicks it.
func (p *page) click(text string) *page {
	p.t.Helper()
	return p.clickIn("", text)
}

// clickIn is click for a control in the row or the card that contains another text.
func (p *page) clickIn(row, text string) *page {
	p.t.Helper()
	return p.until(`[...`+reachable+`.querySelectorAll('button:enabled, a, .tree td')]
		.filter((e) => e.checkVisibility() && (e.closest('tr, article')?.innerText ?? '').includes(%s))
		.some((e) => e.textContent === %s && !e.click())`, row, text)
}

// fill sets the box or the list with this label, and gives it the focus.
func (p *page) fill(label, value string) *page {
	p.t.Helper()
	return p.until(`[...`+reachable+`.querySelectorAll('input, textarea, select')].some((e) => {
		if (e.ariaLabel !== %s || !e.checkVisibility()) return false;
		e.focus();
		e.value = %s;
		return ['input', 'change'].every((type) => e.dispatchEvent(new Event(type, { bubbles: true })));
	})`, label, value)
}

// press sends real key events.
func (p *page) press(keys string) *page {
	p.t.Helper()
	for _, key := range keys {
		events := kb.Encode(key)
		down, up := events[0], events[len(events)-1]
		down.Text = events[1].Text // as an event of its own, the character would come even if the page prevents it
		_, errDown := chromedp.Call(p.ctx, input.DispatchKeyEvent, *down)
		_, errUp := chromedp.Call(p.ctx, input.DispatchKeyEvent, *up)
		testkit.NoError(p.t, cmp.Or(errDown, errUp))
	}
	return p
}

// submit presses the main button of the dialog.
func (p *page) submit() *page {
	p.t.Helper()
	return p.until("[...document.querySelectorAll('dialog footer :last-child:enabled')].some((e) => !e.click())")
}

// save is submit for a change that must succeed.
func (p *page) save() *page {
	p.t.Helper()
	return p.submit().until("!document.querySelector('dialog')")
}

// enter runs a line at the prompt, once that is free.
func (p *page) enter(line string) *page {
	p.t.Helper()
	return p.until("document.querySelector('.prompt button').hidden").fill("Command", line).press("\r")
}
