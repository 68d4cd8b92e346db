package console

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"github.com/spf13/cobra"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

var commandHelp = cmdline.Help{
	Use:   "console [URL] [OPTION]...",
	Short: "manage a server from a web browser",
	Long: `Serves a web console for the Sigrun, Valkey or Redis at URL, which is 127.0.0.1:6379 by default.
URL can be any cluster node, quorum group member or Sentinel.

Sign in as an ACL user of the server, or open the one-time link that the console prints.
The link uses the credentials that you give the console.`,
	Examples: "sigrun console rediss://db.example.com:6380 --read-only",
	Args:     cmdline.Operands(0, 1, "only one URL"),
}

// Command returns "console". It calls beforeReading before it waits for a key, which must not stop a background job.
func Command(env *cmdline.Env, beforeReading func()) *cobra.Command {
	var o Options
	var resolve func([]string) error
	cmd := env.Command(commandHelp, func(urls []string) error {
		if err := resolve(urls); err != nil {
			return cmdline.Usage("%w", err)
		}
		return serve(env, o, beforeReading)
	})
	resolve = o.Define(cmd, env)
	return cmd
}

func serve(env *cmdline.Env, o Options, beforeReading func()) error {
	ctx, out := env.Context(), env.Out
	err := gateway.Check(ctx, o.Server)
	// Giving no credentials is no mistake: on a shared console, everyone signs in with their own.
	needsLogin := client.IsAuthError(err) && o.Server.User+o.Server.Password == ""
	if errors.Is(err, remote.ErrNotReady) {
		out.Warn("%v", err)
	} else if err != nil && !needsLogin {
		return err
	}
	c, err := Listen(o)
	if err != nil {
		return err
	}
	showURL := func(url, text string) { out.Result("url", url, "%s:\n\n    %s\n", text, url) }
	ready := "The console for " + o.Server.String() + " is ready. "
	if needsLogin {
		out.Say("The server requires a password, so there is no link that signs you in. To get one:\n%s\n",
			o.Server.PasswordHint)
		showURL(c.URL(), ready+"Sign in at")
		return c.Serve(ctx)
	}
	// Any other output is a log, whose readers must not get the password's rights. The form takes the password.
	if report.IsTerminal(out.Out) || o.Server.Password == "" {
		c.LinkUsed = func() { showURL(c.Link(), "The link has been used. The next one is") }
	}
	showURL(c.Link(), ready+"This link signs you in once")

	if opener := browserOpener(); opener != "" && report.IsTerminal(env.In) {
		out.Say("Press Enter to open it in your browser, or Ctrl-C to stop.")
		page := filepath.Join(os.TempDir(), "sigrun-console-"+rng.Hex(16)+".html")
		defer vfs.OS("").Remove(page)
		beforeReading()
		go func() {
			for lines := bufio.NewScanner(env.In); lines.Scan(); {
				if err := openLink(opener, page, c.Link()); err != nil {
					out.Warn("cannot open a browser: %v", err)
				}
			}
		}()
	}
	return c.Serve(ctx)
}

// browserOpener returns the program that opens a file on the desktop, or "".
func browserOpener() string {
	openers := map[string]string{"linux": "xdg-open", "darwin": "open", "windows": "explorer"}
	path, _ := exec.LookPath(openers[runtime.GOOS])
	return path
}

// openLink passes the link in a private file, because other users can read the arguments of a process.
func openLink(opener, page, link string) error {
	redirect := fmt.Appendf(nil, `<meta http-equiv="refresh" content="0; url=%s">`, link)
	if err := vfs.WriteFileAtomic(vfs.OS(""), page, redirect, 0o600); err != nil {
		return err
	}
	return exec.Command(opener, page).Run()
}
