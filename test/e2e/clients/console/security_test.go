package console

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/test/harness"
)

const (
	ok           = http.StatusOK
	unauthorized = http.StatusUnauthorized
	forbidden    = http.StatusForbidden
	failed       = http.StatusFailedDependency
)

// startWithAdmin starts a server whose default user has no password, and that has a user admin with one.
func startWithAdmin(t *testing.T, args ...string) (*harness.Node, *running) {
	n := harness.Sigrun.Start(t)
	n.Run("ACL SETUSER admin on >secret ~* &* +@all")
	return n, start(t, append(args, n.Addr)...)
}

func TestRule1LoopbackByDefault(t *testing.T) {
	first, second := start(t, "--listen", ""), start(t, "--listen", "")
	if !strings.HasPrefix(first.URL(), "http://127.0.0.1:") || first.URL() == second.URL() {
		t.Errorf("two consoles are at %s and %s, want different ports on 127.0.0.1", first.URL(), second.URL())
	}
	other := strings.Trim(strings.Replace(first.URL(), "http://127.0.0.1", "127.0.0.2", 1), "/")
	if conn, err := net.DialTimeout("tcp", other, time.Second); err == nil {
		conn.Close()
		t.Error("the console accepts connections on 127.0.0.2, want only 127.0.0.1")
	}
}

func TestRule2LoginsAreThoseOfTheServer(t *testing.T) {
	n, c := startWithAdmin(t)
	n.Run("ACL SETUSER app on >secret +@read ~app:*")
	c.user("app", "secret").unlocked().run("SET app:k v").has(ok, "NOPERM")
	n.AwaitReply("CLIENT LIST USER app", "name=sigrun-console")

	for _, change := range []string{"SETUSER app off", "SETUSER app resetpass >other", "DELUSER app"} {
		n.Run("ACL SETUSER app on >secret")
		screen, prompt := c.user("app", "secret"), c.user("app", "secret")
		prompt.prompt("GET app:k", false).has(ok, "nil")
		n.Run("ACL %s", change)
		c.clock.Advance(gateway.Recheck)
		screen.await("run", object{"commands": [][]string{{"DBSIZE"}}}, "login").has(unauthorized)
		prompt.await("prompt", object{"line": "DBSIZE"}, "login").has(unauthorized)
		screen.post("session", nil).has(unauthorized)
	}

	owner := c.owner()
	owner.run("PING").has(ok, "PONG")
	n.Run("CONFIG SET requirepass new")
	c.clock.Advance(gateway.Recheck)
	owner.run("PING").has(unauthorized)
}

func TestRule3NoFreeLogin(t *testing.T) {
	n, c := startWithAdmin(t)
	n.Run("ACL SETUSER open on nopass +@read ~*")
	for _, user := range []string{"", "default", "open"} {
		c.stranger().post("login", object{"user": user, "password": "any"}).has(unauthorized, "has no password")
	}
	c.stranger().post("login", nil).has(unauthorized)
	c.stranger().run("PING").has(unauthorized)

	token := c.token()
	owner := c.owner().unlocked()
	c.stranger().post("login", object{"token": token}).has(unauthorized, "no longer valid")

	admin := c.user("admin", "secret").unlocked().with("Sigrun-Confirm", n.Addr)
	for _, line := range []string{"RESET", "AUTH default x", "HELLO 2 AUTH default x", "FT._FANOUT default"} {
		admin.prompt(line, false).has(forbidden, "login")
	}
	for _, line := range []string{"DEBUG DIGEST", "CONFIG SET hz 10 DBFILENAME other.rdb"} {
		admin.run(line).has(forbidden, "sign in with the link")
		owner.with("Sigrun-Confirm", n.Addr).run(line).has(ok)
	}
}

func TestRule4KeyNamesDoNotLeak(t *testing.T) {
	for _, rules := range []string{"", "-prefixes"} { // the server counts, or the console
		n, c := startWithAdmin(t)
		n.Run("MSET app:1 v payroll:ada v payroll:inbox v")
		n.Run("ACL SETUSER app on >secret +@read -@dangerous ~app:* %%W~payroll:inbox %s", rules)
		c.user("admin", "secret").tree().has(ok, "payroll")
		app := c.user("app", "secret")
		app.tree().has(ok, "app:1").lacks("payroll")
		app.await("list", object{"separator": ":"}, "app:1").lacks("payroll")
		app.await("complete", object{"line": "GET ", "names": true}, "app:1").lacks("payroll")
		for _, line := range []string{"SLOWLOG GET", "HOTKEYS", "TRACE START", "HISTORY EVENTS"} {
			app.run(line).has(ok, "NOPERM")
		}
	}
}

func TestRule5OtherSitesGetNothing(t *testing.T) {
	_, c := startWithAdmin(t, "--host", "console.test")
	owner := c.owner()
	owner.with("Host", "Console.test:443").run("PING").has(ok, "PONG")
	for _, host := range []string{"evil.test", "localhost.evil.test", "127.0.0.1.evil.test"} {
		owner.with("Host", host).with("Origin", "http://"+host).run("PING").has(http.StatusMisdirectedRequest)
	}
	for _, name := range []string{"login", "run", "listen", "download", "unlock"} {
		owner.with("Sec-Fetch-Site", "same-site").post(name, nil).has(forbidden)
		owner.with("Origin", "http://127.0.0.1:1").post(name, nil).has(forbidden)
		owner.send(http.MethodGet, "api/"+name, nil).has(http.StatusNotFound)
		owner.send(http.MethodOptions, "api/"+name, nil).has(http.StatusMethodNotAllowed)
	}

	t.Run("browser", func(t *testing.T) {
		openPage(t, strings.Replace(c.Link(), "127.0.0.1", "evil.test", 1)).sees("does not know this host")
		site := httptest.NewServer(http.NotFoundHandler())
		t.Cleanup(site.Close)
		token := c.token()
		openPage(t, site.URL).eval("fetch(%s, { method: 'POST', mode: 'no-cors', body: %s }).catch(String)",
			c.URL()+"api/login", fmt.Sprintf(`{"token":%q}`, token))
		if c.token() != token {
			t.Error("another site has reached the API")
		}
	})
}

func TestRule6SessionsEnd(t *testing.T) {
	_, c := startWithAdmin(t)
	polling, active, leaving := c.owner(), c.owner().with("Sigrun-Active", "yes"), c.owner()
	leaving.post("logout", nil).has(ok)
	leaving.run("PING").has(unauthorized)
	for half := 1; half <= 24; half++ {
		c.clock.Advance(30 * time.Minute)
		polling.run("PING").has(map[bool]int{true: ok, false: unauthorized}[half < 2])
		active.run("PING").has(map[bool]int{true: ok, false: unauthorized}[half < 24])
	}
}

func TestRule6LoginsAreThrottled(t *testing.T) {
	_, c := startWithAdmin(t)
	for i := range 5 {
		c.user("admin", "secret") // neither counts nor forgives
		guesser := c.stranger().with("X-Forwarded-For", fmt.Sprint("192.0.2.", i))
		guesser.post("login", object{"user": "admin", "password": "guess"}).has(unauthorized, "wrong")
	}
	c.stranger().post("login", object{"user": "admin", "password": "secret"}).has(http.StatusTooManyRequests)
	c.owner()
	c.clock.Advance(10 * time.Second)
	c.user("admin", "secret")
}

func TestRule6BrowserKeepsNoSecret(t *testing.T) {
	needBrowser(t)
	_, c := startWithAdmin(t)
	const kept = "JSON.stringify([location.href, localStorage, sessionStorage]) + 'cookies:' + document.cookie"
	p := c.openAs("admin", "secret")
	if text := p.eval(kept); strings.Contains(text, "secret") || !strings.HasSuffix(text, "cookies:") {
		t.Errorf("the browser has %s, want no password and no cookies", text)
	}
	p.click("Sign out").sees("Sign in")
	if token := c.token(); strings.Contains(c.open().eval(kept), token) {
		t.Error("the browser keeps the token of the link")
	}
}

func TestRule7DataIsOnlyText(t *testing.T) {
	n, p := openServer(t, "slowlog-log-slower-than 0", "slowlog-max-len 10000")
	const markup = "<mark>x</mark>"
	for _, line := range []string{
		"CLIENT SETNAME X", "CLIENT SETINFO LIB-NAME X", "HSET X X X", "XADD sX * X X", "XGROUP CREATE sX X 0",
		"ACL SETUSER X ~X", "FT.CREATE X SCHEMA X NUMERIC", `JSON.SET jX $ {"X":"X"}`,
	} {
		command, rest, _ := strings.Cut(line, " ")
		n.Do(append([]string{command}, strings.Fields(strings.ReplaceAll(rest, "X", markup))...)...)
	}
	views := []string{"slow", "keys?key=" + markup, "keys?key=j" + markup, "clients", "queues", "users", "search"}
	for _, view := range views {
		p.visit(view).sees(markup).settled().until("!document.querySelector('mark')")
	}
	p.enter("ECHO " + markup).sees(`"` + markup).until("!document.querySelector('mark')")
	// Even a slip of ours could not parse a string as markup, or reach another host.
	p.until("(() => { try { document.body.innerHTML = 'x'; } catch { return true; } })()")
	p.until("performance.getEntriesByType('resource').every((r) => r.name.startsWith(location.origin))")
}

func TestRule7HeadersAndDownloads(t *testing.T) {
	n, c := startWithAdmin(t)
	n.Run("CONFIG SET primaryauth hunter2")
	value := "<html>\xff" + strings.Repeat("x", 17<<20)
	n.Do("SET", "page", value)
	owner := c.owner()
	owner.run("GET page").has(failed, "larger than")
	download := owner.post("download", object{"command": []string{"GET", "page"}})
	if download.body != value || download.Header.Get("Content-Disposition") != "attachment" {
		t.Errorf("the download has %d bytes and headers %v, want the value as an attachment",
			len(download.body), download.Header)
	}
	for _, r := range []response{download, owner.send(http.MethodGet, "", nil), c.stranger().run("PING")} {
		wanted := []string{"default-src 'self'", "frame-ancestors 'none'", "nosniff", "no-store"}
		if all := fmt.Sprint(r.Header); !containsAll(all, wanted) || strings.Contains(all, "unsafe") {
			t.Errorf("%s has the headers %s, want %q and nothing unsafe", r.Request.URL, all, wanted)
		}
	}
	bundle := owner.post("bundle", nil).has(ok).body
	archive, err := zip.NewReader(strings.NewReader(bundle), int64(len(bundle)))
	testkit.NoError(t, err)
	settings, err := fs.ReadFile(archive, "config-get.txt")
	testkit.NoError(t, err)
	if !strings.Contains(string(settings), "maxmemory 0") || strings.Contains(string(settings), "hunter2") {
		t.Errorf("the bundle has the settings %s, want maxmemory 0 and no password", settings)
	}
}

func TestRule8TLS(t *testing.T) {
	for _, listen := range []string{":8379", "0.0.0.0:8379", "192.0.2.1:8379"} {
		if _, err := parse("--listen", listen); err == nil {
			t.Errorf("Parse accepted plain HTTP at %s, want an error", listen)
		}
	}
	files, port := harness.NewTLSFiles(t), harness.FreePort(t)
	harness.Sigrun.Start(t, append(files.Settings(), "tls-port "+port, "tls-auth-clients yes")...)
	server := []string{"rediss://" + harness.Host + ":" + port, "--cacert", files.CA}
	start(t, server...).owner().run("PING").has(failed)

	c := start(t, append(server, "--cert", files.Cert, "--key", files.Key,
		"--https-cert", files.Cert, "--https-key", files.Key, "--host", "localhost")...)
	secure := c.stranger()
	secure.client = &http.Client{Transport: &http.Transport{TLSClientConfig: files.Authority.Client(nil)}}
	if r := secure.logIn(object{"token": c.token()}).run("PING").has(ok, "PONG"); r.TLS == nil {
		t.Error("the console does not use TLS")
	}
}

func TestRule8SingleSignOn(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	testkit.NoError(t, os.WriteFile(users, []byte("# who may\nada@example.com admin secret\n"), 0o600))
	sso := []string{"--sso-header", "X-User", "--sso-users", users, "--proxy"}
	_, c := startWithAdmin(t, append(sso, "127.0.0.1")...)
	ada := c.stranger().with("X-User", "ada@example.com").logIn(nil)
	ada.run("ACL WHOAMI").has(ok, "admin")
	ada.with("X-User", "eve@example.com").run("PING").has(unauthorized)
	c.stranger().with("X-User", "eve@example.com").post("login", nil).has(unauthorized, "no ACL user")

	_, elsewhere := startWithAdmin(t, append(sso, "192.0.2.0/24")...)
	elsewhere.stranger().with("X-User", "ada@example.com").post("login", nil).has(unauthorized)
}

func TestRule9OnlyNodesOfTheTopology(t *testing.T) {
	f, outsider := harness.StartFleet(t, harness.Sigrun, harness.Sigrun), harness.Sigrun.Start(t)
	f.Primary.Run("ACL SETUSER admin on >secret ~* &* +@all")
	connections := outsider.Number("total_connections_received")
	admin := start(t, f.Primary.Addr).user("admin", "secret").unlocked()
	whoAmI := func(n *harness.Node) response {
		return admin.post("run", object{"node": n.Addr, "commands": [][]string{{"ACL", "WHOAMI"}}})
	}
	whoAmI(f.Replicas[0]).has(failed, "until you confirm")
	f.Replicas[0].ExpectNumber("acl_access_denied_auth", 0)
	admin.post("confirm", object{"nodes": []string{f.Replicas[0].Addr, outsider.Addr}}).has(ok)
	whoAmI(f.Replicas[0]).has(failed, "WRONGPASS")
	f.Replicas[0].Run("ACL SETUSER admin on >secret +@all")
	whoAmI(f.Replicas[0]).has(ok, "admin")

	whoAmI(outsider).has(failed, "no such node")
	admin.prompt(`EVAL "return {err='MOVED 1 `+outsider.Addr+`'}" 0`, false).has(failed, "no such node")
	outsider.ExpectNumber("total_connections_received", connections)
}

func TestRule9NodesOfASentinelNeedConfirmation(t *testing.T) {
	n := harness.Sigrun.Start(t, "user admin on >secret +@all")
	sentinel := harness.StartSentinel(t, harness.Sigrun,
		"sentinel monitor main "+n.HostPort()+" 2\n"+harness.NeverDown+"\n")
	sentinel.Run("ACL SETUSER admin on >secret +@all")
	c := start(t, sentinel.Addr)
	c.user("admin", "secret").await("topology", nil, `"unconfirmed":true`)
	if n.Shows("CLIENT LIST", "user=admin") {
		t.Error("the node has got the password")
	}
	start(t, sentinel.Addr, "--trust-nodes").user("admin", "secret").await("topology", nil, n.Addr).lacks("you confirm")
	t.Run("browser", func(t *testing.T) {
		p := start(t, sentinel.Addr).openAs("admin", "secret").visit("topology").shoot("unconfirmed")
		p.click("Sign in to " + n.Addr).sees("0 keys").lacks("Unconfirmed nodes")
	})
}

func TestRule10ReadOnlyUntilUnlocked(t *testing.T) {
	n, c := startWithAdmin(t)
	n.Run("SET k v")
	deletion := []string{"GETDEL", "k"}
	refusesAll := func(who *caller, code string) {
		t.Helper()
		who.post("run", object{"commands": [][]string{{"PING"}, deletion}}).has(forbidden, code)
		who.post("download", object{"command": deletion}).has(forbidden, code)
		who.post("edit", object{"key": "k", "type": "string", "commands": [][]string{deletion}}).has(forbidden, code)
		who.post("edit", object{"key": "k", "expect": []object{{"command": deletion}}}).has(forbidden, code)
		who.post("prompt", object{"line": "GETDEL k", "allPrimaries": true}).has(forbidden, code)
		who.prompt("GETDEL k", false).has(forbidden, code)
	}
	owner := c.owner()
	refusesAll(owner, "locked")
	owner.unlocked().prompt("MULTI", false).has(ok)
	owner.prompt("DEL k", true).has(ok, "QUEUED")
	c.clock.Advance(10 * time.Minute)
	owner.prompt("EXEC", true).has(forbidden, "locked")
	refusesAll(owner, "locked")

	viewer := start(t, n.Addr, "--read-only").owner()
	viewer.post("unlock", object{"unlocked": true}).has(forbidden)
	refusesAll(viewer, "console is read-only")

	owner.unlocked().with("Sigrun-Confirm", "yes").run("flushall").has(forbidden, "confirm")
	n.Expect(":1", "DBSIZE")
	t.Run("browser", func(t *testing.T) {
		p := start(t, n.Addr, "--production").open().sees("PRODUCTION", "Read-only").enter("FLUSHALL").submit()
		p.fill("Name of the node", n.Addr).shoot("flush").save()
		n.Expect(":0", "DBSIZE")
	})
}

func TestOneSessionCannotTakeAllConnections(t *testing.T) {
	testkit.Long(t, "it waits for a timeout")
	t.Parallel()
	n := harness.Sigrun.Start(t)
	user := start(t, n.Addr).owner()
	user.prompt(strings.Repeat("a ", 1<<19), false).has(http.StatusBadRequest, "at most")
	var blocked sync.WaitGroup
	for range 16 {
		blocked.Go(func() { user.prompt("XREAD BLOCK 0 STREAMS s 0", false) })
	}
	n.AwaitField("blocked_clients", "16")
	refused := user.prompt("PING", false)
	n.Run("XADD s * f v")
	blocked.Wait()
	refused.has(http.StatusTooManyRequests)
}

func TestRequestsHaveBoundedParts(t *testing.T) {
	_, c := startWithAdmin(t)
	exists := func(keys int) response { return c.owner().run("EXISTS" + strings.Repeat(" k", keys)) }
	exists(10_000).has(ok, `["0"]`)
	exists(500_000).has(http.StatusBadRequest, "too many parts")
}
