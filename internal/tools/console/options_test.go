package console

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/base/textfile/textfiletest"
	"sigrun/internal/testkit"
)

func TestFilesAsPeopleSaveThem(t *testing.T) {
	cert, key := testkit.NewAuthority(t, testkit.Cert{Name: "ca"}).Issue(testkit.Cert{Name: "console"})
	want := map[string]Credentials{"ada@example.com": {"ada", "sécret"}}
	for form := range textfiletest.Forms("") {
		save := func(text string) string {
			path := filepath.Join(t.TempDir(), "file")
			testkit.NoError(t, os.WriteFile(path, textfiletest.Forms(text)[form], 0o600))
			return path
		}
		var o Options
		err := o.readSSOUsers(save("ada@example.com ada sécret\n"))
		if !maps.Equal(o.SSOUsers, want) {
			t.Errorf("%s: got %q and %v, want %q", form, o.SSOUsers, err, want)
		}
		c, err := Listen(Options{Listen: "127.0.0.1:0", CertFile: save(string(cert)), KeyFile: save(string(key))})
		if err != nil {
			t.Errorf("%s: %v", form, err)
			continue
		}
		c.listener.Close()
	}
}
