package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
)

// metadataTimeout is short, because a machine outside of EC2 never gets an answer.
const metadataTimeout = 5 * time.Second

// keyFinder finds credentials where Amazon's tools do. The first source that is set up decides, even if it fails. The
// library's own chain passes over a failure, and then acts as the machine's role or as nobody.
type keyFinder struct {
	credentials.Provider // has given the last keys; nil if they can be looked up for each request
	transport            http.RoundTripper
}

// RetrieveWithCredContext implements credentials.Provider.
func (f *keyFinder) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	f.Provider = nil
	source, provider, err := f.choose()
	var keys credentials.Value
	if err == nil {
		keys, err = provider.RetrieveWithCredContext(&credentials.CredContext{
			Client: &http.Client{Transport: f.transport}, Context: cc.Context,
		})
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("credential_process: %w: %s", err, bytes.TrimSpace(exit.Stderr))
	}
	if err == nil && source != "" && (keys.AccessKeyID == "" || keys.SecretAccessKey == "") {
		err = errors.New("both the ID and the secret of an access key are needed")
	}
	if err != nil {
		return keys, fmt.Errorf("no credentials from %s: %v", source, err) // a missing token is no missing object
	}
	if _, isStatic := provider.(*credentials.Static); !isStatic {
		f.Provider = provider
	}
	return keys, nil
}

// IsExpired implements credentials.Provider.
func (f *keyFinder) IsExpired() bool { return f.Provider == nil || f.Provider.IsExpired() }

// choose returns the source of the credentials, with its name. That is "" if the requests are to be anonymous.
func (f *keyFinder) choose() (source string, p credentials.Provider, err error) {
	variables := &credentials.EnvAWS{}
	if keys, _ := variables.Retrieve(); keys.AccessKeyID+keys.SecretAccessKey != "" { // it cannot fail
		return "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", variables, nil
	}
	switch source, p, err := chooseProfile(); {
	case p != nil || err != nil:
		return source, p, err
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return "the web identity", &credentials.IAM{Endpoint: os.Getenv("AWS_ENDPOINT_URL_STS")}, nil
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return "the container's role", &credentials.IAM{}, nil
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return "", &credentials.Static{}, nil
	}
	return "AWS_ACCESS_KEY_ID, ~/.aws or the instance metadata", &credentials.IAM{
		Endpoint: strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/"),
		Client:   &http.Client{Transport: f.transport, Timeout: metadataTimeout},
	}, nil
}

// chooseProfile is choose for the files in ~/.aws. The provider is nil if the profile says nothing about credentials.
func chooseProfile() (source string, p credentials.Provider, err error) {
	home, _ := os.UserHomeDir() // without one, the files do not exist
	chosen := os.Getenv("AWS_PROFILE")
	exists := chosen == "" || chosen == "default"
	for _, file := range []struct{ variable, name string }{
		{"AWS_SHARED_CREDENTIALS_FILE", "credentials"}, {"AWS_CONFIG_FILE", "config"},
	} {
		named := os.Getenv(file.variable)
		path := cmp.Or(named, filepath.Join(cmp.Or(home, os.DevNull), ".aws", file.name))
		content, err := vfs.ReadFile(vfs.OS(""), path)
		if errors.Is(err, vfs.ErrNotExist) || err != nil && named == "" { // HOME may be that of another user
			continue
		}
		var profile map[string]string
		if err == nil {
			profile, err = parseProfile(content, cmp.Or(chosen, "default"))
		}
		keys := credentials.Value{
			AccessKeyID: profile["aws_access_key_id"], SecretAccessKey: profile["aws_secret_access_key"],
			SessionToken: profile["aws_session_token"], SignerType: credentials.SignatureV4,
		}
		switch {
		case err != nil || keys.AccessKeyID+keys.SecretAccessKey != "":
			return path, &credentials.Static{Value: keys}, err
		case profile["credential_process"]+profile["sso_role_name"] != "":
			return path, &credentials.FileAWSCredentials{}, nil
		case profile["role_arn"] != "":
			return path, nil, errors.New("a profile with role_arn is not supported; use credential_process")
		}
		exists = exists || profile != nil
	}
	if !exists {
		return "AWS_PROFILE", nil, fmt.Errorf("there is no profile %s", chosen)
	}
	return "", nil, nil
}

// parseProfile returns the settings of a profile, or nil if the file does not have it.
func parseProfile(content []byte, name string) (map[string]string, error) {
	lines, err := textfile.Lines(content)
	if err != nil {
		return nil, err
	}
	file, err := ini.Load([]byte(strings.Join(lines, "\n")))
	if err != nil { // its text would quote the line
		return nil, errors.New("a line is neither [PROFILE] nor NAME = VALUE")
	}
	for _, section := range []string{"profile " + name, name} {
		if file.HasSection(section) {
			return file.Section(section).KeysHash(), nil
		}
	}
	return nil, nil
}
