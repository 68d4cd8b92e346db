package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/term"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/console"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
)

// runConsole serves the web console until a signal ends it.
func runConsole(name string, args []string) int {
	options, err := console.Parse(args, os.Getenv)
	if err != nil {
		return reportUsage(name, fmt.Sprintf(console.Usage, name), err, 1)
	}
	if err := serveConsole(options); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		return 1
	}
	return 0
}

func serveConsole(options console.Options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	linkWorks, err := checkServer(ctx, options.Server)
	if err != nil {
		return err
	}
	c, err := console.Listen(options)
	if err != nil {
		return err
	}
	if !linkWorks {
		fmt.Printf("The server requires a password, so there is no link that signs you in. To get one:\n%s\n\n",
			options.Server.PasswordHint)
		fmt.Printf("The console for %s is ready. Sign in at:\n\n    %s\n\n", options.Server, c.URL())
		return c.Serve(ctx)
	}
	// Any other output is a log, whose readers must not get the password's rights. The form takes the password.
	if term.IsTerminal(int(os.Stdout.Fd())) || options.Server.Password == "" {
		c.LinkUsed = func() { fmt.Printf("The link has been used. The next one is:\n\n    %s\n\n", c.Link()) }
	}
	fmt.Printf("The console for %s is ready. This link signs you in once:\n\n    %s\n\n", options.Server, c.Link())

	if opener := browserOpener(); opener != "" && term.IsTerminal(int(os.Stdin.Fd())) {
		fmt.Println("Press Enter to open it in your browser, or Ctrl-C to stop.")
		page := filepath.Join(os.TempDir(), "sigrun-console-"+rng.Hex(16)+".html")
		defer vfs.OS("").Remove(page)
		keepRunningInBackground()
		go func() {
			for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
				if err := openLink(opener, page, c.Link()); err != nil {
					fmt.Fprintln(os.Stderr, "Cannot open a browser:", err)
				}
			}
		}()
	}
	return c.Serve(ctx)
}

// checkServer fails if the address or the credentials are wrong. Giving no credentials is no mistake: on a shared
// console, everyone signs in with their own.
func checkServer(ctx context.Context, server client.Endpoint) (linkWorks bool, err error) {
	err = gateway.Check(ctx, server)
	switch {
	case errors.Is(err, remote.ErrNotReady):
		fmt.Fprintln(os.Stderr, "Warning:", err)
		return true, nil
	case client.IsAuthError(err) && server.User+server.Password == "":
		return false, nil
	}
	return err == nil, err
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
