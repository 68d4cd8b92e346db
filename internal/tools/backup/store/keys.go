package store

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
)

// keyFinder finds credentials where Amazon's tools do. It reads the keys that people type into files itself, because
// the library passes over a file that it cannot read, and then acts as the machine's role.
type keyFinder struct {
	credentials.Chain
	fromFile bool
}

func newKeyFinder() *keyFinder {
	return &keyFinder{Chain: credentials.Chain{Providers: []credentials.Provider{
		&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}, &credentials.IAM{},
	}}}
}

// RetrieveWithCredContext implements credentials.Provider.
func (f *keyFinder) RetrieveWithCredContext(cc *credentials.CredContext) (keys credentials.Value, err error) {
	fromVariables, _ := f.Providers[0].RetrieveWithCredContext(cc) // it cannot fail
	if fromVariables.AccessKeyID == "" {
		keys, err = savedKeys()
	}
	f.fromFile = err != nil || keys.AccessKeyID != ""
	if f.fromFile {
		return keys, err
	}
	return f.Chain.RetrieveWithCredContext(cc)
}

// IsExpired implements credentials.Provider. A file may change at any time.
func (f *keyFinder) IsExpired() bool { return f.fromFile || f.Chain.IsExpired() }

// savedKeys returns the keys of the chosen profile, which are empty if it has none.
func savedKeys() (credentials.Value, error) {
	home, _ := os.UserHomeDir() // without one, the files do not exist
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	for _, file := range []struct{ variable, name string }{
		{"AWS_SHARED_CREDENTIALS_FILE", "credentials"}, {"AWS_CONFIG_FILE", "config"},
	} {
		named := os.Getenv(file.variable)
		path := cmp.Or(named, filepath.Join(cmp.Or(home, os.DevNull), ".aws", file.name))
		content, err := vfs.ReadFile(vfs.OS(""), path)
		if errors.Is(err, vfs.ErrNotExist) || err != nil && named == "" { // HOME may be that of another user
			continue
		}
		if err != nil {
			return credentials.Value{}, err
		}
		keys, err := parseKeys(content, profile)
		if err != nil {
			return keys, fmt.Errorf("%s: %w", path, err)
		}
		if keys.AccessKeyID != "" {
			return keys, nil
		}
	}
	return credentials.Value{}, nil
}

func parseKeys(content []byte, profile string) (keys credentials.Value, err error) {
	lines, err := textfile.Lines(content)
	if err != nil {
		return keys, err
	}
	file, err := ini.Load([]byte(strings.Join(lines, "\n")))
	if err != nil { // its text would quote the line
		return keys, errors.New("a line is neither [PROFILE] nor NAME = VALUE")
	}
	if file.HasSection("profile " + profile) {
		profile = "profile " + profile
	}
	value := func(name string) string { return file.Section(profile).Key(name).String() }
	keys = credentials.Value{
		AccessKeyID: value("aws_access_key_id"), SecretAccessKey: value("aws_secret_access_key"),
		SessionToken: value("aws_session_token"), SignerType: credentials.SignatureV4,
	}
	if (keys.AccessKeyID == "") != (keys.SecretAccessKey == "") {
		err = fmt.Errorf("[%s] needs both aws_access_key_id and aws_secret_access_key", profile)
	}
	return keys, err
}
