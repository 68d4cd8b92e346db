package member

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// files is what a member's config files, ACL file, variables and options say about the items that a group can share.
type files struct {
	values  *quorum.Shared    // with the defaults of the settings that are not given
	digests map[string]string // by item; without those defaults, which another release may change
	mayOpen bool              // see edits.MayOpen
}

// describeFiles takes the settings and users of a server to which no shared ones have been applied.
func describeFiles(cfg *config.Store, users *acl.Users) files {
	f := files{values: sharedUsers(users), digests: map[string]string{}}
	f.values.Settings = shareableSettings(cfg)
	given := *f.values
	given.Settings = maps.Clone(given.Settings)
	maps.DeleteFunc(given.Settings, func(name string, _ []byte) bool {
		id, _ := config.Lookup(name)
		return !cfg.IsGiven(id)
	})
	for item, value := range itemsOf(&given) {
		sum := sha256.Sum256([]byte(value))
		f.digests[item] = hex.EncodeToString(sum[:])
	}
	isDefault := func(line []string) bool { return line[0] == acl.DefaultName }
	f.mayOpen = cfg.IsGiven(config.RequirePass) || slices.ContainsFunc(cfg.Directives().Users, isDefault)
	return f
}

func shareableSettings(cfg *config.Store) map[string][]byte {
	settings := map[string][]byte{}
	for _, id := range config.All() {
		if id.Flags()&(config.Local|config.Immutable|config.Sensitive) == 0 {
			settings[id.Name()] = []byte(cfg.Text(id))
		}
	}
	return settings
}

// seenFilesName is the file in the quorum directory that holds seenFiles.
const seenFilesName = "files-seen.json"

// seenFiles remembers across restarts what the files have said, so that a start can tell an edit from a value that a
// command has replaced. It is safe for concurrent use.
type seenFiles struct {
	o  *Options
	mu sync.Mutex // guards the rest

	Digests map[string]string          // see files.digests
	Edited  map[string]clock.UnixMilli // the items that the group may lack, and when a start found them
	Noted   map[string]clock.UnixMilli // when each digest was taken
	Since   map[string]clock.UnixMilli // see edits.Since
	IsOpen  bool                       // the files let the default user in without a password
}

func (s *seenFiles) path() string { return filepath.Join(s.o.logOptions().Dir, seenFilesName) }

// start takes the files of this start, and returns their edits, or nil. newest is what the group is known to share.
// The first start finds none: the files of a new member may be of any age.
func (s *seenFiles) start(f files, newest *quorum.Shared) (*edits, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defaultUser, now := userKey(acl.DefaultName), clock.Millis(s.o.Clock)
	wouldOpen := isOpen(f.values.Users[defaultUser])
	s.Noted, s.Since = map[string]clock.UnixMilli{}, map[string]clock.UnixMilli{}
	text, err := vfs.ReadFile(s.o.FS, s.path())
	if err == nil {
		err = json.Unmarshal(text, s)
	}
	if err != nil {
		s.Digests, s.Edited, s.IsOpen = f.digests, nil, wouldOpen
		s.Noted = datesOf(slices.Collect(maps.Keys(f.digests)), newest, now)
	}
	if err != nil && !errors.Is(err, vfs.ErrNotExist) {
		s.o.Logf(logs.Warning, "Can't tell which settings have changed since the last start, so those of the group "+
			"apply: %s: %v", s.path(), err)
	}
	if wouldOpen && !s.IsOpen && !f.mayOpen && newest.Users[defaultUser] == nil {
		return nil, errPasswordGone
	}
	edited := map[string]clock.UnixMilli{}
	maps.Copy(edited, s.Edited)
	for item, date := range datesOf(differingItems(s.Digests, f.digests), newest, now) {
		edited[item], s.Since[item], s.Noted[item] = date, s.Noted[item], date
	}
	s.Digests, s.Edited, s.IsOpen = f.digests, edited, wouldOpen
	s.save()
	if len(edited) == 0 {
		return nil, nil
	}
	e := &edits{Files: *f.values, Since: maps.Clone(s.Since), MayOpen: f.mayOpen}
	e.Files.Changed = maps.Clone(edited)
	return e, nil
}

// errPasswordGone keeps one lost line or variable from opening the group as soon as this member leads.
var errPasswordGone = errors.New("The default user had a password at this member's last start, and has none now. " +
	`Give it one, or write requirepass "" to do without.`)

// delivered notes that the group has all edits.
func (s *seenFiles) delivered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Edited = nil
	s.save()
}

// update takes the changes of the files that only repeat what is in effect, as CONFIG REWRITE makes them. At the next
// start they would look like edits, and undo the commands that have run in between.
func (s *seenFiles) update(f files, inEffect *quorum.Shared) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Noted == nil { // start has not run
		return
	}
	changed := differingItems(s.Digests, f.digests)
	news := differingItems(itemsOf(f.values), itemsOf(inEffect))
	repeated := slices.DeleteFunc(changed, func(item string) bool { return slices.Contains(news, item) })
	for _, item := range repeated {
		s.Noted[item] = max(clock.Millis(s.o.Clock), inEffect.Changed[item])
		delete(s.Edited, item)
		delete(s.Digests, item)
		if digest, isGiven := f.digests[item]; isGiven {
			s.Digests[item] = digest
		}
	}
	if len(repeated) > 0 {
		s.IsOpen = s.IsOpen && isOpen(f.values.Users[userKey(acl.DefaultName)])
		s.save()
	}
}

// save only logs an error, because a member with a full disk has to start. REQUIRES: s.mu.
func (s *seenFiles) save() {
	text, _ := json.Marshal(s) // all of its types can be encoded
	if err := vfs.WriteFileAtomic(s.o.FS, s.path(), text, 0o600); err != nil {
		s.o.Logf(logs.Warning, "Can't note what the config files say, so the next start may apply their changes "+
			"again: %v", err)
	}
}

// rereadFiles returns what a start would find in the files now. It returns false if that start would fail.
func (o *Options) rereadFiles() (f files, ok bool) {
	cfg, users, err := o.Reread()
	if err != nil {
		return f, false
	}
	return describeFiles(cfg, users), true
}

// reviewFiles calls seenFiles.update. It runs whenever the files or the values in effect may be about to part, and
// needs no worker lock.
func (sh *sharing) reviewFiles() {
	if !sh.confirmed.Load() {
		return
	}
	if f, ok := sh.d.rereadFiles(); ok {
		inEffect := *sh.complete.Load()
		inEffect.Settings = shareableSettings(sh.d.Config)
		sh.seen.update(f, &inEffect)
	}
}
