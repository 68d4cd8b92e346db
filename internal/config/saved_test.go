package config

import (
	"io/fs"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"sigrun/internal/sys/vfs"
)

func utf16(t *testing.T, order unicode.Endianness, mark unicode.BOMPolicy, text string) string {
	saved, err := unicode.UTF16(order, mark).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	crlf := strings.NewReplacer("\n", " \t\r\n").Replace
	var clean string
	for _, save := range []func(string) string{
		func(text string) string { return text },
		crlf,
		func(text string) string { return "\ufeff" + crlf(text) },
		func(text string) string { return utf16(t, unicode.LittleEndian, unicode.UseBOM, crlf(text)) },
		func(text string) string { return utf16(t, unicode.BigEndian, unicode.UseBOM, text) },
	} {
		fsys := tree(t, map[string]string{
			"/data/t.conf": save("hz 20\ninclude /i.conf\n# the end, for gré"),
			"/i.conf":      save("timeout 7\n"), "/secret": save("pä ss\n"),
		})
		s, err := Load([]string{"t.conf", "-"}, Options{
			FS: Files(fsys), WorkDir: "/data", Stdin: strings.NewReader(save("port 9\n")),
			Environ: []string{"SIGRUN_REQUIREPASS_FILE=/secret"},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Text(Hz) + s.Text(Timeout) + s.Text(Port) + s.Text(RequirePass); got != "2079pä ss" {
			t.Errorf("%q: the values are %q", save("a\n"), got)
		}
		if err := s.Rewrite(); err != nil {
			t.Fatal(err)
		}
		if clean == "" {
			clean = content(t, fsys)
		}
		if got := content(t, fsys); got != clean {
			t.Errorf("%q: the rewritten file is %q, want %q", save("a\n"), got, clean)
		}
	}
}

func TestUnreadableTextIsNamed(t *testing.T) {
	const text = "# comment\nrequirepass s3cret\n"
	for file, want := range map[string]string{
		utf16(t, unicode.BigEndian, unicode.IgnoreBOM, text):    "UTF-16",
		utf16(t, unicode.LittleEndian, unicode.IgnoreBOM, text): "UTF-16",
		strings.ReplaceAll(text, "\n", "\r"):                    "carriage return",
		"hz 10\n\ufeffrequirepass s3cret\n":                     "byte order mark",
		"requirepass\u00a0s3cret\n":                             "no-break space",
	} {
		_, _, err := environ(t, file, nil)
		if err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(strings.ReplaceAll(err.Error(), "\x00", ""), "s3cret") {
			t.Errorf("%q: got %v, want an error about %s without the password", file, err, want)
		}
	}
}

func TestIncludeOfForbiddenFolder(t *testing.T) {
	files := tree(t, map[string]string{"/c.conf": "include /d/*.conf", "/d/a.conf": "requirepass x"})
	fsys := forbidsListing{files}
	_, err := Load([]string{"/c.conf"}, Options{FS: Files(fsys)})
	if err == nil || !strings.Contains(err.Error(), "/d/*.conf") {
		t.Errorf("got %v, want an error about the include", err)
	}
}

type forbidsListing struct{ vfs.FS }

func (forbidsListing) List(string) ([]vfs.FileInfo, error) { return nil, fs.ErrPermission }

func TestRewriteDoesNotShadowIncludes(t *testing.T) {
	const main = "timeout 1\nmaxclients 1\ninclude /i.conf\n"
	fsys := tree(t, map[string]string{
		"/data/t.conf": main, "/i.conf": "timeout 2\nmaxclients 2\nmasterauth old\nsave 1 2\nreplicaof h 1\n",
	})
	s := start(t, fsys)
	if err := set(s, "maxclients", "3"); err != nil {
		t.Fatal(err)
	}
	if err := s.Assign(ReplicaOf, "no", "one"); err != nil {
		t.Fatal(err)
	}
	if err := s.Rewrite(); err != nil {
		t.Fatal(err)
	}
	edited := "timeout 4\nmaxclients 2\nmasterauth new\nsave 3 4\nreplicaof h 1\n"
	if err := vfs.WriteFileAtomic(fsys, "/i.conf", []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	s = start(t, fsys)
	for id, want := range map[ID]string{Timeout: "4", MaxClients: "3", PrimaryAuth: "new", Save: "3 4", ReplicaOf: ""} {
		if got := s.Text(id); got != want {
			t.Errorf("%s is %q, want %q, with this file:\n%s", id.Name(), got, want, content(t, fsys))
		}
	}
}

func TestFileOfValkey92(t *testing.T) {
	fsys := tree(t, map[string]string{"/data/t.conf": "cluster-replica-priority 5\nforkless-policy require-fork\n" +
		"cluster-replica-no-failover if-empty\ncommandlog-request-larger-than 2mb\ncommandlog-reply-larger-than -1\n"})
	s := start(t, fsys)
	if s.Int(ClusterReplicaPriority) != 5 || s.Int(ClusterReplicaNoFailover) != NoFailoverIfEmpty ||
		s.Int(CommandLogRequestLargerThan) != 2<<20 || s.Int(CommandLogReplyLargerThan) != -1 {
		t.Errorf("got %v and %v", s.Get("cluster-replica-*", "cluster-replica-priority"), s.Get("commandlog-re*"))
	}
	if err := s.Rewrite(); err != nil {
		t.Fatal(err)
	}
	if text := content(t, fsys); !strings.Contains(text, "if-empty\ncommandlog-request-larger-than 2097152\n") {
		t.Errorf("the rewritten file is:\n%s", text)
	}
}

func TestThirdPartyModules(t *testing.T) {
	o := Options{Modules: []Module{{File: "json"}, {File: "search"}, {File: "bloom"}}}
	for file, builtIn := range map[string]bool{
		"rejson.so": true, "/lib/libjson.so": true, "redisearch.so": true, "valkey-search.so": true,
		"redisbloom.Linux-x86_64.2.6.so": true, "libvalkey_bloom.so": true, "rediscompat.so": true,
		"libvalkeylua.so": true, "libredis_cell.so": false, "redisgears.so": false, "tairbloom_module.so": false,
		"/json/1.so": false,
	} {
		args := []string{"--loadmodule", file}
		_, err := Load(args, o)
		_, findings := Check(args, o)
		if (err == nil) != builtIn || len(findings) != 1 || findings[0].Fatal == builtIn {
			t.Errorf("%s: got %v and %v", file, err, findings)
		}
		if _, err := Load(append(args, "--skip-unknown-modules", "yes"), o); err != nil {
			t.Errorf("%s is not skipped: %v", file, err)
		}
	}
}
