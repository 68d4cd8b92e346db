package rig

import (
	"cmp"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"sigrun/test/harness"
)

// The order of everything that exists once per contender.
const (
	Peer = iota
	Ours
)

// ContenderNames are the names in errors and in the JSON file.
var ContenderNames = [2]string{Peer: "peer", Ours: "ours"}

// contenders are the two kinds of server that are compared.
type contenders struct {
	Kinds    [2]harness.Kind
	Versions map[string]string // for the report
}

// findContenders builds or installs the servers, unless the options name them.
func findContenders(o Options, root string) (c contenders, err error) {
	if o.Ours == "" {
		if o.Ours, err = buildOurs(root); err != nil {
			return c, err
		}
	}
	if o.Peer == "" {
		if o.Peer, err = installPeer(root); err != nil {
			return c, err
		}
	}
	c.Kinds[Ours] = NewKind(ContenderNames[Ours], fromAnywhere(o.Ours), "server")
	c.Kinds[Peer] = NewKind(ContenderNames[Peer], fromAnywhere(o.Peer))
	c.Versions = map[string]string{"ours": describeBuild(BinaryOf(c.Kinds[Ours]))}
	c.Versions["peer"], err = VersionOf(c.Kinds[Peer])
	return c, err
}

// PreviousBuild returns the server that -previous names. Without it the cell ends.
func (o Options) PreviousBuild() harness.Kind {
	if o.Previous == "" {
		NotRun("-previous names no earlier build")
	}
	return NewKind("previous", fromAnywhere(o.Previous), "server")
}

// fromAnywhere returns a name of a program that also works in a server's own folder.
func fromAnywhere(program string) string {
	isInPath := filepath.Base(program) == program
	if isInPath {
		return program
	}
	return Checked(filepath.Abs(program))
}

func buildOurs(root string) (path string, err error) {
	path = filepath.Join(root, ".cache", "bench", "sigrun")
	build := exec.Command("go", "build", "-trimpath", "-o", path, "./cmd/sigrun")
	build.Dir = root
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building sigrun: %w\n%s", err, out)
	}
	return path, nil
}

// installPeer returns the server that SIGRUN_PEER names, or else Valkey as it ships: with jemalloc and TLS.
func installPeer(root string) (path string, err error) {
	if out, err := exec.Command(filepath.Join(root, "test", "peers", "install")).CombinedOutput(); err != nil {
		return "", fmt.Errorf("installing the peer: %w\n%s", err, out)
	}
	shipped := filepath.Join(root, ".cache", "valkey-tools", "bin", "valkey-server")
	path, err = exec.LookPath(cmp.Or(os.Getenv("SIGRUN_PEER"), shipped))
	if err != nil {
		return "", fmt.Errorf("%w\ninstall micromamba, mamba or conda, or name a valkey-server with -peer", err)
	}
	return path, nil
}

// describeBuild says what the compiler has recorded in a program: its commit, and whether it had a profile.
func describeBuild(program string) string {
	path, _ := exec.LookPath(program) // ReadFile reports a missing program
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return program + ", an unknown build"
	}
	return describeSettings(info)
}

func describeSettings(info *buildinfo.BuildInfo) string {
	set := map[string]string{}
	for _, s := range info.Settings {
		set[s.Key] = s.Value
	}
	text := fmt.Sprintf("commit %.12s", cmp.Or(set["vcs.revision"], "unknown"))
	if set["vcs.modified"] == "true" {
		text += " with changes"
	}
	if tags := set["-tags"]; tags != "" {
		text += ", tags " + tags
	}
	if set["-pgo"] == "" {
		return text + ", " + info.GoVersion + " without the compiler's profile"
	}
	return text + ", " + info.GoVersion + " with the compiler's profile"
}

// VersionOf returns what a server prints for --version.
func VersionOf(k harness.Kind) (string, error) {
	out, err := exec.Command(BinaryOf(k), "--version").Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", BinaryOf(k), err)
	}
	return strings.TrimSpace(string(out)), nil
}
