package member

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// sharing changes settings and users on all members. The leader computes the values that a command would produce and
// commits them in full, and only then does any member apply them. So the members agree even if their config files do
// not.
type sharing struct {
	d *driver
	// changeMu serializes changes. It is held from the preview of a change until the change is in effect, because the
	// next change may build on it.
	changeMu sync.Mutex
	request  atomic.Pointer[request]       // the change in progress, or nil
	applied  atomic.Pointer[quorum.Shared] // nil at first; changes with all partitions locked
	users    atomic.Pointer[string]        // a digest of all ACL users
	complete atomic.Pointer[quorum.Shared] // the shared settings, plus all ACL users
	changed  event.Signal                  // fires when a new value of applied is in effect

	// fileUsers holds all users as they were before any shared ones applied. It is nil if the server became a member at
	// runtime.
	fileUsers   *quorum.Shared
	provisional provisional // changes with all partitions locked
	confirmed   atomic.Bool // settings and users have caught up with a leader's
	conflicts   conflicts

	seen     seenFiles
	edits    atomic.Pointer[edits] // nil unless the files have changes that the group may lack
	settings map[string][]byte     // the values that apply has set last; changes with all partitions locked
}

// noneShared is what a group shares until its first change.
var noneShared = new(quorum.Shared)

// current returns the shared settings and users that are in effect.
func (sh *sharing) current() *quorum.Shared { return cmp.Or(sh.applied.Load(), noneShared) }

// noteUsers refreshes the digest and the copy of the ACL users, for readers without a worker lock. The caller has
// locked all partitions.
func (sh *sharing) noteUsers() {
	users := sh.d.ACL
	sum := sha256.Sum256([]byte(strings.Join(users.Lines(), "\n")))
	sh.users.Store(new(hex.EncodeToString(sum[:8])))

	complete, current := sharedUsers(users), sh.current()
	complete.Settings, complete.Changed, complete.Index = current.Settings, current.Changed, current.Index
	complete.Revoked = current.Revoked
	sh.complete.Store(complete)
}

// sharedUsers returns all users and roles.
func sharedUsers(users *acl.Users) *quorum.Shared {
	all := &quorum.Shared{Users: map[string][]byte{}, Roles: sharedRoles(users.DescribeRoles()), AllUsers: true}
	for _, name := range users.Names() {
		all.Users[userKey(name)] = []byte(users.Get(name).Describe())
	}
	return all
}

func (sh *sharing) usersDigest() string {
	if digest := sh.users.Load(); digest != nil {
		return *digest
	}
	return ""
}

// preview returns what a command would change, and its reply. The caller has locked all partitions.
type preview func() (change *quorum.Shared, reply string, err error)

// request is a client's change on its way through the log.
type request struct {
	session *session.Session
	secrets []config.Pair // Sensitive settings, kept only in this member's memory
}

// share runs a command that changes the shared settings or users.
func (sh *sharing) share(c *command.Ctx, preview preview, secrets ...config.Pair) error {
	d, s := sh.d, exec.SessionOf(c)
	if _, _, err := preview(); err != nil {
		return err
	}
	if d.clients.refusing && d.Config.Bool(config.ClusterEnabled) {
		return sh.forwardChange(c, secrets)
	}
	if d.clients.refusing {
		return command.ReplyError("READONLY This change applies to the whole group. Send it to any member's main " +
			"port, not to a follower's quorum-local-port or Unix socket.")
	}
	if passed := d.shards.PassToCoordinator(c); passed != nil {
		return passed
	}
	wait, answer := awaitNode(s)
	d.step(func(*quorum.Node) { // no goroutine may start once the driver has closed
		d.tasks.running.Go(func() { sh.commit(&request{s, secrets}, preview, answer) })
	})
	return wait
}

// commit replicates a change through the log. It returns when the change is in effect or has failed.
func (sh *sharing) commit(r *request, preview preview, answer func(reply string, err error)) {
	d, s := sh.d, r.session
	sh.changeMu.Lock()
	defer sh.changeMu.Unlock()
	sh.request.Store(r)
	defer sh.request.Store(nil)
	var change *quorum.Shared
	var reply string
	var err error
	d.Background.StopTheWorld(func(*exec.World) { change, reply, err = preview() })
	if err != nil {
		answer(reply, err)
		return
	}
	if change.Changed == nil { // edits bring their own dates
		change = dated(change, sh.complete.Load(), clock.Millis(d.Clock))
	}
	change = withRevocations(change, sh.complete.Load())
	ended := make(chan struct{})
	d.step(func(n *quorum.Node) {
		n.Share(change, func(err error) {
			defer close(ended)
			if errors.Is(err, quorum.ErrNotLeader) || errors.Is(err, quorum.ErrHandingOver) {
				s.Conn.Post(s.Quit) // like any other command that finds no leader
				return
			}
			finish := func(err error) {
				answer(reply, err)
				s.Conn.Post(func() { quitIfDeleted(d.ACL, s) })
			}
			if await := d.shards.AwaitShared(); err == nil && await != nil {
				d.tasks.running.Go(func() { finish(await()) })
			} else {
				finish(err)
			}
		})
	})
	select {
	case <-ended:
	case <-d.tasks.ctx.Done():
	}
}

// quitIfDeleted closes the session of a client that has deleted its own user. It runs on the loop of s.
func quitIfDeleted(users *acl.Users, s *session.Session) {
	if users.Get(s.User().Name()) != s.User() {
		s.Quit()
	}
}

// CONFIG SET name value [name value ...]

func (d *driver) setConfig(c *command.Ctx, plain command.Handler) error {
	var pairs []config.Pair
	local := 0
	for i := 2; i+1 < len(c.Argv); i += 2 {
		pairs = append(pairs, config.Pair{Name: string(c.Argv[i]), Value: string(c.Argv[i+1])})
		if config.MayBeSecret(string(c.Argv[i])) {
			c.Hide(i + 1)
		}
		if id, known := config.Lookup(string(c.Argv[i])); known && id.Flags()&config.Local != 0 {
			local++
		}
	}
	switch {
	case len(c.Argv)%2 != 0:
		return plain(c) // let the ordinary handler report the error
	case local == len(pairs):
		return d.onThisMachine(c, plain)
	case local > 0:
		return command.ReplyError("ERR CONFIG SET cannot mix per-member settings with shared settings; send " +
			"separate commands")
	}
	return d.sharing.shareSettings(c, pairs)
}

const errNestedChange = command.ReplyError("ERR A quorum group cannot change a setting inside a transaction or script")

// ShareSettings changes settings on all members and replies to c. It implements module.Env.ShareSettings. A server that
// is still preparing to create a group changes only its own settings.
func (m *Member) ShareSettings(c *command.Ctx, pairs []config.Pair) error {
	if d := m.governing(); d != nil && !c.Replayed() {
		return d.sharing.shareSettings(c, pairs)
	}
	if err := m.options.Config.Set(pairs, config.Caller{}); err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	c.W.OK()
	return nil
}

func (sh *sharing) shareSettings(c *command.Ctx, pairs []config.Pair) error {
	if c.Nested() || exec.SessionOf(c).Conn == nil { // nobody could wait for the commit
		return errNestedChange
	}
	caller := config.Caller{Local: exec.SessionOf(c).Local()}
	secrets := slices.DeleteFunc(slices.Clone(pairs), func(p config.Pair) bool { return !config.IsSecret(p.Name) })
	return sh.share(c, func() (*quorum.Shared, string, error) { return sh.previewSettings(pairs, caller) }, secrets...)
}

// previewSettings returns the change that CONFIG SET would make, without secrets, which must stay out of the log.
// requirepass becomes a change of the default user, whose rules hold only a hash. The other secrets that get here are a
// replica's credentials, which a member does not use.
func (sh *sharing) previewSettings(pairs []config.Pair, caller config.Caller) (*quorum.Shared, string, error) {
	results, err := sh.d.Config.Preview(pairs, caller)
	if err != nil {
		return nil, "", command.ReplyError("ERR " + err.Error())
	}
	change := &quorum.Shared{Settings: map[string][]byte{}}
	for _, p := range results {
		switch {
		case p.Name == config.RequirePass.Name():
			user, _, err := sh.previewUser(acl.DefaultName, passwordRules(p.Value))
			if err != nil {
				return nil, "", err
			}
			change.Users, change.Roles = user.Users, user.Roles
		case !config.IsSecret(p.Name):
			change.Settings[p.Name] = []byte(p.Value)
		}
	}
	return change, "+OK\r\n", nil
}

// passwordRules returns the ACL rules that a value of requirepass stands for.
func passwordRules(password string) []string {
	if password == "" {
		return []string{"nopass"}
	}
	return []string{"resetpass", ">" + password}
}

// ACL SETUSER username [rule ...]

func (d *driver) setUser(c *command.Ctx, plain command.Handler) error {
	if !acl.ValidName(c.Argv[2]) {
		return plain(c) // let the ordinary handler report the error
	}
	c.HideFrom(2)
	name, rules := string(c.Argv[2]), texts(c.Argv[3:])
	return d.sharing.share(c, func() (*quorum.Shared, string, error) { return d.sharing.previewUser(name, rules) })
}

func (sh *sharing) previewUser(name string, rules []string) (*quorum.Shared, string, error) {
	edit, err := sh.d.ACL.Edit(name, rules)
	if err != nil {
		return nil, "", command.ReplyError("ERR " + err.Error())
	}
	users := map[string][]byte{userKey(name): []byte(edit.Describe())}
	roles := map[string][]byte{}
	for _, role := range edit.Roles() { // the role may be in the leader's file alone
		roles[role] = []byte(sh.d.ACL.Role(role).Describe())
	}
	return &quorum.Shared{Users: users, Roles: roles}, "+OK\r\n", nil
}

// ACL DELUSER username [username ...]

func (d *driver) deleteUsers(c *command.Ctx, plain command.Handler) error {
	isDefault := func(name []byte) bool { return command.Text(name) == acl.DefaultName }
	if slices.ContainsFunc(c.Argv[2:], isDefault) {
		return plain(c) // let the ordinary handler report the error
	}
	c.HideFrom(2)
	names := texts(c.Argv[2:])
	return d.sharing.share(c, func() (*quorum.Shared, string, error) {
		gone := map[string][]byte{}
		for _, name := range names {
			if d.ACL.Get(name) != nil {
				gone[userKey(name)] = nil
			}
		}
		// Even an empty change is shared, because a shard may still have a user whom the coordinator has deleted.
		return &quorum.Shared{Users: gone}, ":" + strconv.Itoa(len(gone)) + "\r\n", nil
	})
}

// ACL LOAD

// loadUsers replaces the users of all members with those in the leader's file. It refuses a client that has connected
// to another member, because that client has probably edited the other member's file.
func (d *driver) loadUsers(c *command.Ctx, readUsers func() (*acl.Replacement, error)) error {
	if d.clients.refusing || isPiped(exec.SessionOf(c).Conn) {
		return errLoadOnLeader(d.conditions().Leader)
	}
	users, err := readUsers()
	if err != nil {
		return err
	}
	change := &quorum.Shared{Users: map[string][]byte{}, Roles: sharedRoles(users.DescribeRoles()), AllUsers: true}
	for name, rules := range users.Describe() {
		change.Users[userKey(name)] = []byte(rules)
	}
	return d.sharing.share(c, func() (*quorum.Shared, string, error) { return change, "+OK\r\n", nil })
}

func errLoadOnLeader(leader quorum.Member) error {
	const rule = "ERR ACL LOAD gives all members the users in the leader's file"
	if leader.ID == 0 {
		return command.ReplyError(rule + ", and the group has no leader now.")
	}
	return command.ReplyError(rule + ". Edit that file, and connect to the leader " + leader.Addr.Client() + ".")
}

// userKey is the key of a user in quorum.Shared.Users.
func userKey(name string) string { return hex.EncodeToString([]byte(name)) }

func texts(args [][]byte) []string {
	all := make([]string, len(args))
	for i, arg := range args {
		all[i] = string(arg)
	}
	return all
}

// apply puts settings and users into effect. base, which may be nil, has values for what shared leaves out.
func (sh *sharing) apply(w *exec.World, base, shared *quorum.Shared) {
	wanted := base.Merged(shared).Merged(sh.provisional.sourceUsers)
	wanted = wanted.Merged(sh.edits.Load().against(wanted))
	sh.applied.Store(shared)
	for _, name := range slices.Sorted(maps.Keys(wanted.Settings)) {
		if value := wanted.Settings[name]; differs(sh.settings, name, value) {
			sh.applySetting(name, string(value))
		}
	}
	sh.settings = wanted.Settings
	sh.applyUsers(w, wanted)
	sh.assignSecrets()
	sh.conflicts.update(shared, !sh.confirmed.Load() || sh.d.shards.MayLagCoordinator())
	sh.d.Configured(w)
	sh.d.shards.SharedChanged()
	sh.changed.Fire()
}

// assignSecrets sets what CONFIG GET and CONFIG REWRITE show of the secrets. The member that has taken a request knows
// their new values. No member shows a requirepass that the default user lacks. The caller has locked all partitions.
func (sh *sharing) assignSecrets() {
	if r := sh.request.Load(); r != nil {
		for _, secret := range r.secrets {
			id, _ := config.Lookup(secret.Name)
			_ = sh.d.Config.Assign(id, secret.Value) // the preview has parsed the value
		}
	}
	if password := sh.d.Config.String(config.RequirePass); password != "" && !sh.d.ACL.Default().HasPassword(password) {
		_ = sh.d.Config.Assign(config.RequirePass, "") // any text is valid
	}
}

func differs(before map[string][]byte, key string, value []byte) bool {
	old, had := before[key]
	return !had || !bytes.Equal(old, value)
}

func (sh *sharing) applySetting(name, value string) {
	id, known := config.Lookup(name)
	delete(sh.conflicts.failed, name)
	if config.IsRemoved(name) {
		if value != "0" { // the group cannot be told to forget the setting, and 0 asks for nothing
			sh.d.Logf(logs.Warning, "%s", config.WhySkipped(name))
		}
		return
	}
	if !known {
		sh.conflicts.failed[name] = true
		sh.d.Logf(logs.Warning, "The group shares the setting %s, which this release does not have.", name)
		return
	}
	old := sh.d.Config.Text(id)
	group := config.Caller{Local: true, Group: true}
	switch err := sh.d.Config.Set([]config.Pair{{Name: name, Value: value}}, group); {
	case err != nil:
		sh.conflicts.failed[name] = true
		sh.d.Logf(logs.Warning, "This member cannot apply the group's value of %s: %v", name, err)
	case old == value:
	case id.Flags()&config.Sensitive != 0:
		sh.d.Logf(logs.Notice, "The group's value of %s replaces this member's.", name)
	default:
		sh.d.Logf(logs.Notice, "The group's value of %s, %q, replaces this member's %q.", name, value, old)
	}
}

// applyUsers puts the shared users and roles into effect.
func (sh *sharing) applyUsers(w *exec.World, shared *quorum.Shared) {
	sh.applyRoles(shared)
	for _, key := range slices.Sorted(maps.Keys(shared.Users)) {
		name, err := hex.DecodeString(key)
		if err == nil {
			err = sh.applyUser(w, string(name), shared.Users[key])
		}
		if err != nil {
			sh.d.Logf(logs.Warning, "This member cannot apply the group's rules for the user %q: %v", name, err)
		}
	}
	for _, name := range sh.d.ACL.Names() {
		if shared.AllUsers && shared.Users[userKey(name)] == nil {
			sh.deleteUser(w, name)
		}
	}
	sh.dropRoles(shared)
	w.ACLChanged()
	sh.noteUsers()
}

var errDisabled = errors.New("it is switched off on this member")

// applyUser gives a user its rules, or deletes it if they are nil.
func (sh *sharing) applyUser(w *exec.World, name string, rules []byte) error {
	if rules == nil {
		sh.deleteUser(w, name)
		return nil
	}
	old := sh.d.ACL.Get(name)
	switch {
	case old == nil:
		sh.d.Logf(logs.Notice, "The group has the user %q, which this member lacked.", name)
	case old.Describe() == string(rules):
		return nil
	default:
		sh.d.Logf(logs.Notice, "The group's rules for the user %q replace this member's.", name)
	}
	edit, err := sh.d.ACL.Edit(name, append([]string{"reset"}, strings.Split(string(rules), " ")...))
	if err != nil { // the old rules may allow more than the new ones
		edit, _ = sh.d.ACL.Edit(name, []string{"reset"})
		err = errors.Join(err, errDisabled)
	}
	if old != nil && edit.RevokesLogin(old) && sh.learnsLate() {
		sh.closeSessions(w, old)
	}
	sh.d.ACL.Commit(edit)
	return err
}

func (sh *sharing) deleteUser(w *exec.World, name string) {
	user := sh.d.ACL.Delete(name)
	if user == nil {
		return
	}
	sh.d.Logf(logs.Notice, "The group has deleted the user %q.", name)
	sh.closeSessions(w, user)
}
