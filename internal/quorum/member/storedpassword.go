package member

import (
	"crypto/sha256"
	"fmt"

	"sigrun/internal/acl"
	"sigrun/internal/config"
	"sigrun/internal/quorum"
)

// withPasswordAsUser reads the metadata of format levels 1 and 2, which hold requirepass as a setting, and may lack the
// default user. It returns stored with that password in the user of fileUsers instead. Either argument may be nil.
func withPasswordAsUser(stored, fileUsers *quorum.Shared) *quorum.Shared {
	name, key := config.RequirePass.Name(), userKey(acl.DefaultName)
	if stored == nil || stored.Settings[name] == nil {
		return stored
	}
	shared := stored.Merged(nil)
	shared.Index = stored.Index
	delete(shared.Settings, name)
	if shared.Users[key] == nil && fileUsers != nil {
		parts := splitUser(fileUsers.Users[key])
		parts[passwordsItem] = []string{"nopass"}
		if password := stored.Settings[name]; len(password) > 0 {
			parts[passwordsItem] = []string{fmt.Sprintf("#%x", sha256.Sum256(password))}
		}
		shared.Users[key] = parts.join()
	}
	return shared
}
