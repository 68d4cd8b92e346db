package test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// network is the process ID that names a private network, in which all ports are free.
type network string

func newNetwork(t *testing.T) network {
	holder := exec.Command("unshare", "--net", "sh", "-c", "ip link set lo up && echo && exec cat")
	stdin, err := holder.StdinPipe()
	check(t, err)
	ready, err := holder.StdoutPipe()
	check(t, err)
	check(t, holder.Start())
	t.Cleanup(func() { stdin.Close(); _ = holder.Wait() })
	_, err = io.ReadFull(ready, make([]byte, 1))
	check(t, err)
	return network(strconv.Itoa(holder.Process.Pid))
}

func (n network) command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net", "--target", string(n)}, args...)...)
}

// container does the part of a container engine: it runs commands with the image's files, user,
// folder and variables.
type container struct {
	v1.Config
	t    *testing.T
	net  network
	root string
}

func newContainer(t *testing.T, net network) *container { return containerOf(t, net, "old/*.oci.tar") }

func containerOf(t *testing.T, net network, pattern string) *container {
	image, err := tarball.ImageFromPath(shell(t, "realpath "+pattern), nil)
	check(t, err)
	config, err := image.ConfigFile()
	check(t, err)
	c := &container{config.Config, t, net, t.TempDir()}
	check(t, os.Chmod(c.root, 0o755))
	unpack := exec.Command("tar", "-xC", c.root)
	unpack.Stdin = mutate.Extract(image)
	output(t, unpack)
	return c
}

func (c *container) write(path, content string) {
	install := exec.Command("install", "-Dm644", "/dev/stdin", filepath.Join(c.root, path))
	install.Stdin = strings.NewReader(content)
	output(c.t, install)
}

func (c *container) command(args ...string) *exec.Cmd {
	user, group, _ := strings.Cut(c.User, ":")
	unshare, err := exec.LookPath("unshare")
	check(c.t, err)
	enter := []string{unshare, "--root", c.root, "--wd", c.WorkingDir, "--setuid", user, "--setgid", group}
	cmd := c.net.command(append(enter, args...)...)
	cmd.Env = c.Env
	return cmd
}

func (c *container) start(args ...string) *exec.Cmd {
	server := c.command(slices.Concat(c.Entrypoint, args)...)
	server.Stdout = c.t.Output()
	server.Stderr = server.Stdout
	check(c.t, server.Start())
	c.t.Cleanup(func() { _ = server.Process.Kill(); _ = server.Wait() })
	return server
}

// await repeats a command until it prints want.
func (c *container) await(want string, args ...string) {
	c.t.Helper()
	await(c.t, want, func() string {
		out, _ := c.command(args...).CombinedOutput()
		return string(out)
	})
}

func TestImageIsValidOCI(t *testing.T) {
	shell(t, "mkdir layout; tar -xC layout -f old/*.oci.tar")
	index, err := layout.ImageIndexFromPath(filepath.Join(work, "layout"))
	check(t, err)
	check(t, validate.Index(index))
}

func TestImageRuns(t *testing.T) {
	c := newContainer(t, newNetwork(t))
	c.Env = append(c.Env, "VALKEY_EXTRA_FLAGS=--maxmemory 64mb")
	health := c.Healthcheck.Test[1:]
	if c.command(health...).Run() == nil {
		t.Error("healthy without a server")
	}
	server := c.start()
	c.await("PONG", health...)
	output(t, c.command(health...))
	c.await("67108864", "valkey-cli", "config", "get", "maxmemory")
	c.await("\nprivate", "redis-cli", "config", "get", "protected-mode")
	c.await("OK", "redis-cli", "set", "greeting", "hello")
	check(t, server.Process.Signal(syscall.SIGTERM))
	check(t, server.Wait())
	if owner := output(t, exec.Command("stat", "-c%u", c.root+"/data/dump.rdb")); owner != "999" {
		t.Errorf("the server ran as user %s, want 999", owner)
	}
	c.Env = append(c.Env, "REDIS_PASSWORD=secret")
	c.start("redis-server", "--port", "7000")
	c.await("hello", "sigrun", "cli", "-p", "7000", "-a", "secret", "get", "greeting")
	c.await("NOAUTH", "sigrun", "cli", "-p", "7000", "get", "greeting")
}
