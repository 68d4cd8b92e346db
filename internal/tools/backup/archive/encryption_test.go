package archive

import (
	"testing"

	"filippo.io/age"

	"sigrun/internal/base/textfile/textfiletest"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func TestKeysAsPeopleSaveThem(t *testing.T) {
	//lint:ignore SA1019 existing backups have keys of this kind
	key, err := age.GenerateX25519Identity()
	testkit.NoError(t, err)
	twice := func(line string) map[string][]byte {
		return textfiletest.Forms(line + "\n\ufeff# joined\n" + line + "\n")
	}
	files := vfs.NewMem()
	for form, private := range twice(key.String()) {
		testkit.NoError(t, vfs.WriteFileAtomic(files, "/private", private, 0o600))
		testkit.NoError(t, vfs.WriteFileAtomic(files, "/public", twice(key.Recipient().String())[form], 0o600))
		var s Store
		errPrivate, errPublic := s.AddIdentities(files, "/private"), s.AddRecipients(files, "/public")
		if len(s.identities) != 2 || len(s.recipients) != 2 {
			t.Errorf("%s: got %v and %v, want two keys of each kind", form, errPrivate, errPublic)
		}
	}
}
