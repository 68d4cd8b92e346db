package aclcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/history"
)

// Store keeps users: in the file that aclfile names, or as lines of the config
// file.
type Store struct {
	Users *acl.Users

	config *config.Store
	fs     vfs.FS
	logf   logs.Func
	copied []string // the users' rules as of CopyForRewrite; nil before
}

// NewStore returns a Store that holds only the default user. That user's password
// follows the requirepass setting in cfg. Rules may name the commands of rows.
func NewStore(
	rows []*command.Spec, cfg *config.Store, fsys vfs.FS, logf logs.Func,
) *Store {
	st := &Store{config: cfg, fs: fsys, logf: logf}
	st.Users = acl.New(acl.Options{
		Rows:         rows,
		Sentinel:     cfg.Sentinel(),
		Databases:    cfg.DatabaseCount(),
		OpenChannels: func() bool { return cfg.Int(config.ACLPubSubDefault) == config.PubSubAllChannels },
		Warn:         func(line string) { logf(logs.Warning, "%s", line) },
	})
	st.followPassword()
	return st
}

func (st *Store) followPassword() (undo func()) {
	return st.Users.SetDefaultPassword(st.config.String(config.RequirePass))
}

var (
	errBoth = errors.New("Configuring Valkey with users defined in valkey.conf and at the same setting an ACL file " +
		"path is invalid. " +
		"This setup is very likely to lead to configuration errors and security holes, " +
		"please define either an ACL file or declare users directly in your valkey.conf, but not both.")
	errCritical = errors.New("Critical error while loading ACLs. Exiting.")
)

// Start loads all roles and users. Call it before clients connect. The error is a line for the
// log.
func (st *Store) Start() error {
	lines := st.config.Directives()
	if st.file() != "" && len(lines.Users)+len(lines.Roles) > 0 {
		return errBoth
	}
	for _, words := range lines.Roles {
		if err := st.Users.DefineRole(words); err != nil {
			st.logf(logs.Warning, "%v", err)
			return errCritical
		}
	}
	for _, words := range lines.Users {
		if err := st.Users.Define(words); err != nil {
			st.logf(logs.Warning, "%v", err)
			return errCritical
		}
		if !st.Users.Get(words[0]).On() {
			st.logf(logs.Notice, "The user '%s' is disabled (there is no 'on' modifier in the user description). "+
				"Make sure this is not a configuration error.", words[0])
		}
	}
	age := st.config.PasswordAge()
	if st.file() != "" {
		r, err := st.read()
		if err != nil {
			return fmt.Errorf("Aborting Valkey startup because of ACL errors: %w", err)
		}
		st.Users.Replace(r)
		mark, _ := vfs.ReadFile(st.fs, st.markPath()) // usually there is none
		age = st.config.AgeBesideACLFile(string(mark), st.Users.Default().Passwords())
	}
	if err := st.applyPassword(age); err != nil {
		return err
	}
	undo := func() {}
	st.config.OnApply(func() error {
		if st.config.RollingBack() {
			undo() // the user's old password may differ from the old requirepass
			return nil
		}
		st.config.NoteReplacedPasswords(st.Users.Default().Passwords())
		undo = st.followPassword()
		return nil
	}, config.RequirePass)
	st.config.OnRewrite(st.configLines, "role", "user")
	return nil
}

// applyPassword lets requirepass take effect on the default user that a line has defined. If that line has other
// passwords and nothing tells which are newer, either choice could keep a leaked password alive.
func (st *Store) applyPassword(age config.PasswordAge) error {
	password, user := st.config.String(config.RequirePass), st.Users.Default()
	switch {
	case password == "":
	case len(user.Passwords()) == 0 || age == config.PasswordIsNewer:
		st.config.NoteReplacedPasswords(user.Passwords()) // an ACL file still has them
		st.followPassword()
	case user.HasPassword(password):
	case age == config.PasswordIsOlder:
		st.logf(logs.Notice, "The default user's password has changed since requirepass was set, and replaces it.")
	default:
		return fmt.Errorf("requirepass is not among the passwords of the 'user default' line in %s. "+
			"To use requirepass, remove the passwords from that line. To use those, remove requirepass.",
			cmp.Or(st.file(), "the configuration"))
	}
	return nil
}

// CopyForRewrite makes later rewrites of the config file use the users as they are now. Those
// rewrites may then run while clients change users. The caller has locked all partitions.
func (st *Store) CopyForRewrite() { st.copied = st.Users.Lines() }

// configLines returns the "role" and "user" lines for CONFIG REWRITE, or none if users are kept in an ACL file.
func (st *Store) configLines() (lines []config.RewriteLine) {
	if st.file() != "" {
		return nil
	}
	users := st.copied
	if users == nil {
		users = st.Users.Lines()
	}
	for _, text := range users {
		words := strings.Split(text, " ")
		for i := range words {
			words[i] = config.Word(words[i])
		}
		lines = append(lines, config.RewriteLine{Name: words[0], Text: strings.Join(words, " ")})
	}
	return lines
}

func (st *Store) file() string { return st.config.String(config.ACLFile) }

// path locates the ACL file. A relative name starts from the setting dir.
func (st *Store) path() string {
	if filepath.IsAbs(st.file()) {
		return st.file()
	}
	return filepath.Join(st.config.String(config.Dir), st.file())
}

// read parses the ACL file. One wrong line makes it reject the whole file. A default user without a password gets
// requirepass.
func (st *Store) read() (*acl.Replacement, error) {
	content, err := vfs.ReadFile(st.fs, st.path())
	if err != nil {
		return nil, fmt.Errorf("Error loading ACLs, opening file '%s': %s", st.file(), vfs.Reason(err))
	}
	r, err := st.Users.Parse(content, st.file())
	if password := st.config.String(config.RequirePass); err == nil && password != "" {
		r.RequirePassword(password)
	}
	return r, err
}

const errNoFile = command.ReplyError("ERR This instance is not configured to use an ACL file. " +
	"You may want to specify users via the ACL SETUSER command " +
	"and then issue a CONFIG REWRITE (assuming you have a configuration file set) in order to store users in the configuration.")

// ReadFile parses the ACL file, and changes no user. The error is the reply to ACL LOAD.
func (st *Store) ReadFile() (*acl.Replacement, error) {
	if st.file() == "" {
		return nil, errNoFile
	}
	r, err := st.read()
	if err != nil {
		return nil, command.ReplyError("ERR " + err.Error())
	}
	return r, nil
}

// ACL LOAD

// load replaces all users by those in the file. It closes the connections of users that the
// file lacks.
func (st *Store) load(c *command.Ctx) error {
	r, err := st.ReadFile()
	if err != nil {
		return err
	}
	gone := st.Users.Replace(r)
	exec.WorldOf(c).ACLChanged()
	exec.NoteEvent(c, history.ACLSave, "users loaded")
	c.W.OK()
	endSessions(c, gone)
	return nil
}

// ACL SAVE

// filePerm is the mode of a new ACL file: it holds hashes of passwords.
const filePerm fs.FileMode = 0o600

func (st *Store) save(c *command.Ctx) error {
	if err := st.writeFile(); err != nil {
		return err
	}
	exec.NoteEvent(c, history.ACLSave, "users saved")
	c.W.OK()
	return nil
}

func (st *Store) writeFile() error {
	if st.file() == "" {
		return errNoFile
	}
	text := strings.Join(st.Users.Lines(), "\n") + "\n"
	perm := cmp.Or(vfs.Perm(st.fs, st.path()), filePerm)
	if err := vfs.WriteFileAtomic(st.fs, st.path(), []byte(text), perm); err != nil {
		st.logf(logs.Warning, "Writing ACL file for ACL SAVE: %s", vfs.Reason(err))
		return command.ReplyError(
			"ERR There was an error trying to save the ACLs. Please check the server logs for more information")
	}
	mark := st.config.MarkForACLFile(st.Users.Default().Passwords())
	if mark == "" {
		_ = st.fs.Remove(st.markPath()) // usually there is none
	} else if err := vfs.WriteFileAtomic(st.fs, st.markPath(), []byte(mark), filePerm); err != nil {
		st.logf(logs.Warning, "Can't note that the ACL file replaces requirepass: %s. Remove requirepass before the "+
			"next start.", vfs.Reason(err))
	}
	return nil
}

// markPath is the file for config.Store.MarkForACLFile. Valkey refuses a comment in the ACL file itself.
func (st *Store) markPath() string {
	return filepath.Join(filepath.Dir(st.path()), "."+filepath.Base(st.path())+".replaces")
}
