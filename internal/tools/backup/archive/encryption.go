package archive

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"

	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/settings"
)

// An encrypted file is the plain file in the age format (https://age-encryption.org/v1), so "age -d" opens it.
// Manifests and file names stay readable, and a manifest's checksums are those of the encrypted files. Taking backups,
// resuming a stream and pruning therefore need no private key.

const encryptedSuffix = ".age"

// Store is where backups are kept, with the keys for their files. Without keys, it reads and writes only plain files.
type Store struct {
	store.Store
	recipients []age.Recipient
	identities []age.Identity
}

// The errors for an encrypted file that cannot be opened. They do not mean that the file is damaged.
var (
	ErrNoIdentity    = errors.New("is encrypted; pass the file with its private key as --identity")
	ErrWrongIdentity = errors.New("is encrypted for another key than those in --identity")
)

// AddRecipients makes s encrypt new files for a public key, or for all public keys in a file.
func (s *Store) AddRecipients(files vfs.FS, keyOrPath string) error {
	text, err := readKeyFile(files, keyOrPath)
	if key := textfile.Trim(keyOrPath); err != nil && strings.HasPrefix(key, "age1") {
		text, err = key, nil
	}
	if err != nil {
		return err
	}
	//lint:ignore SA1019 users' keys may be X25519 as well as post-quantum
	recipients, err := age.ParseRecipients(strings.NewReader(text))
	if err != nil {
		return fmt.Errorf("expected public keys from age-keygen, which begin with age1: %w", err)
	}
	s.recipients = append(s.recipients, recipients...)
	_, err = s.encrypt(io.Discard) // some kinds of keys cannot be combined
	return err
}

// AddIdentities lets s decrypt with the private keys in a file.
func (s *Store) AddIdentities(files vfs.FS, path string) error {
	text, err := readKeyFile(files, path)
	if err != nil {
		return err
	}
	identities, err := age.ParseIdentities(strings.NewReader(text))
	if err != nil {
		return fmt.Errorf("expected a file from age-keygen: %w", err)
	}
	s.identities = append(s.identities, identities...)
	return nil
}

// readKeyFile does not quote the path in its error, in case the user has passed a private key instead.
func readKeyFile(files vfs.FS, path string) (string, error) {
	content, err := vfs.ReadFile(files, path)
	if err != nil {
		return "", fmt.Errorf("cannot read the file: %s", vfs.Reason(err))
	}
	lines, err := textfile.Lines(content)
	return strings.Join(lines, "\n"), err
}

func (s Store) encrypts() bool { return len(s.recipients) > 0 }

// CheckEncryption fails if s would write plain files after an encrypted backup with the name, because that is most
// likely a forgotten option. backups come from List. A later one whose manifest cannot be read may have any name.
func (s Store) CheckEncryption(backups []*Backup, name string) error {
	newest := new(Backup)
	if named := Named(backups, name); len(named) > 0 {
		newest = named[len(named)-1]
	}
	isEncrypted := func(f store.File) bool { return strings.HasSuffix(f.Name, encryptedSuffix) }
	mayBeNewest := func(b *Backup) bool {
		return errors.Is(b.Problem, ErrDenied) && b.Time.After(newest.Time) && slices.ContainsFunc(b.files, isEncrypted)
	}
	switch {
	case s.encrypts():
	case newest.Encrypted:
		return fmt.Errorf("the backups of %s are encrypted; pass --recipient, or choose another --name for plain ones",
			name)
	case slices.ContainsFunc(Named(backups, ""), mayBeNewest):
		return fmt.Errorf("%s has encrypted backups; pass --recipient, or choose another store for plain ones", s)
	}
	return nil
}

// encrypt returns a writer for the content of a new file. Closing the writer completes the file, and leaves w open.
func (s Store) encrypt(w io.Writer) (io.WriteCloser, error) {
	if !s.encrypts() {
		return plainWriter{w}, nil
	}
	return age.Encrypt(w, s.recipients...)
}

type plainWriter struct{ io.Writer }

// Close implements io.Closer.
func (plainWriter) Close() error { return nil }

// decrypt returns a reader for the content of the file with this name, which says whether the file is encrypted.
func (s Store) decrypt(name string, file io.Reader) (io.Reader, error) {
	if !strings.HasSuffix(name, encryptedSuffix) {
		return file, nil
	}
	if len(s.identities) == 0 {
		return nil, fmt.Errorf("%s %w", name, ErrNoIdentity)
	}
	content, err := age.Decrypt(file, s.identities...)
	if _, isWrongKey := errors.AsType[*age.NoIdentityMatchError](err); isWrongKey {
		return nil, fmt.Errorf("%s %w", name, ErrWrongIdentity)
	}
	return content, err
}

// SetSetup adds users and settings to the manifest.
func (b *Backup) SetSetup(record settings.Record) error {
	var file bytes.Buffer
	content, err := b.store.encrypt(&file)
	if err == nil {
		err = cmp.Or(json.NewEncoder(content).Encode(record), content.Close())
	}
	b.Setup = file.Bytes()
	return err
}

// ReadSetup returns the users and settings of a backup that has them.
func (b *Backup) ReadSetup() (record *settings.Record, err error) {
	content, err := b.store.decrypt(b.shardPath(0), bytes.NewReader(b.Setup))
	if err == nil {
		err = json.NewDecoder(content).Decode(&record)
	}
	return record, err
}

// IsKeyError reports whether err is ErrNoIdentity or ErrWrongIdentity.
func IsKeyError(err error) bool {
	return errors.Is(err, ErrNoIdentity) || errors.Is(err, ErrWrongIdentity)
}
