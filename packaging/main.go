// Command packaging builds what users install: archives, Debian and RPM packages, container
// images, bills of materials and checksums. It needs neither root nor a container engine. The same
// commit and the same Go release give the same bytes. The image with a shell also depends on the
// versions of Debian's packages.
//
// It is a module of its own, so that programs that embed Sigrun do not inherit its dependencies.
// Run it from its folder, or through `make packages`.
package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const summary = "In-memory database for Valkey and Redis clients"

var allTargets = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", "windows/amd64"}

// release is what all artifacts have in common.
type release struct {
	version string
	date    time.Time // of every file
	out     string
	shell   bool    // also build the image with a shell
	manual  []entry // the man pages and the completion scripts
	sums    bytes.Buffer
}

// build is the program for one target.
type build struct {
	*release
	os, arch string
	dir      string // temporary; holds the program and the generated files of the packages
	program  []byte
	licenses []byte
	info     *buildinfo.BuildInfo
}

type artifact struct {
	name  string
	write func(io.Writer) error
}

func main() {
	log.SetFlags(0)
	var r release
	flag.StringVar(&r.out, "out", "../dist", "the `folder` for the results")
	flag.StringVar(&r.version, "version", "", "the version of the packages (default: that of the source)")
	flag.BoolVar(&r.shell, "shell", false, "also build the image with a shell, which needs mmdebstrap")
	flag.Parse()
	targets := flag.Args()
	if len(targets) == 0 {
		targets = allTargets
	}
	if err := r.make(targets); err != nil {
		log.Fatal(err)
	}
}

func (r *release) make(targets []string) error {
	version, err := sourceVersion()
	if err != nil {
		return err
	}
	r.version = cmp.Or(r.version, version)
	if r.date, err = sourceDate(); err != nil {
		return err
	}
	if r.manual, err = r.gatherManual(); err != nil {
		return fmt.Errorf("man pages: %w", err)
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	for _, target := range targets {
		if err := r.makeTarget(target); err != nil {
			return fmt.Errorf("%s: %w", target, err)
		}
	}
	return os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), r.sums.Bytes(), 0o644)
}

func (r *release) makeTarget(target string) (err error) {
	b := &build{release: r}
	b.os, b.arch, _ = strings.Cut(target, "/")
	if b.os == "" || b.arch == "" {
		return fmt.Errorf("expected a target such as %s", strings.Join(allTargets, ", "))
	}
	if b.dir, err = os.MkdirTemp("", "sigrun-packaging-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if err := b.compile(); err != nil {
		return err
	}
	artifacts, err := b.artifacts()
	if err != nil {
		return err
	}
	for _, a := range artifacts {
		var content bytes.Buffer
		if err := a.write(&content); err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
		if err := os.WriteFile(filepath.Join(r.out, a.name), content.Bytes(), 0o644); err != nil {
			return err
		}
		fmt.Fprintf(&r.sums, "%x  %s\n", sha256.Sum256(content.Bytes()), a.name)
		log.Printf("%5.1f MB  %s", float64(content.Len())/1e6, a.name)
	}
	return nil
}

func (b *build) name() string { return fmt.Sprintf("sigrun-%s-%s-%s", b.version, b.os, b.arch) }

func (b *build) artifacts() ([]artifact, error) {
	list := []artifact{{b.name() + ".cdx.json", b.writeSBOM}}
	if b.os == "windows" {
		return append(list, artifact{b.name() + ".zip", b.writeZip}), nil
	}
	list = append(list, artifact{b.name() + ".tar.gz", b.writeTarball})
	if b.os != "linux" {
		return list, nil
	}
	packages, err := b.systemPackages()
	list = append(append(list, packages...), artifact{b.name() + ".oci.tar", b.writeImage})
	if err != nil || !b.shell {
		return list, err
	}
	withShell, err := b.shellArtifacts()
	return append(list, withShell...), err
}

func (b *build) compile() (err error) {
	path := filepath.Join(b.dir, "sigrun")
	_, err = b.goTool("build", "-trimpath", "-ldflags=-s -w", "-o", path, "./cmd/sigrun")
	if err != nil {
		return err
	}
	if b.program, err = os.ReadFile(path); err != nil {
		return err
	}
	if b.info, err = buildinfo.ReadFile(path); err != nil {
		return err
	}
	if b.licenses, err = b.gatherLicenses(); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.dir, "LICENSES"), b.licenses, 0o644)
}

// goTool runs the go command on the server's module, for the oldest processors of the target.
func (b *build) goTool(args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = "..", os.Stderr
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0", "GOOS="+b.os, "GOARCH="+b.arch, "GOAMD64=v1", "GOARM64=v8.0")
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), err
}

// sourceVersion reads the constant instead of importing it, which would tie the two go.mod files together.
func sourceVersion() (string, error) {
	source, err := os.ReadFile("../internal/base/version/version.go")
	match := regexp.MustCompile(`Sigrun\s+= "(.+)"`).FindSubmatch(source)
	if match == nil {
		return "", cmp.Or(err, errors.New("package version has no constant Sigrun"))
	}
	return string(match[1]), nil
}

// sourceDate returns SOURCE_DATE_EPOCH, or else the time of the commit. Outside a repository it is
// 1980, the earliest year that a zip file can hold.
func sourceDate() (time.Time, error) {
	commit, _ := exec.Command("git", "log", "-1", "--no-show-signature", "--format=%ct").Output()
	const start1980 = "315532800"
	text := cmp.Or(os.Getenv("SOURCE_DATE_EPOCH"), strings.TrimSpace(string(commit)), start1980)
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0).UTC(), err
}
