// Package settings finds where an application would notice that two servers are set up differently, and copies the
// source's users and settings to the target.
//
// [Read] takes what one server shows, [Compare] lists the differences, and [Copy] removes those that it safely can.
// Every setting is compared unless rules.go knows that it concerns only the deployment, so a setting of a future
// release is reported rather than missed. Users are compared by what they may do, not by the text of their rules.
//
// No text that the package returns contains a password, a hash, or the value of a setting that it does not know.
package settings

import (
	"cmp"
	"context"
	"maps"
	"net"

	"sigrun/internal/acl"
	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Server is how one server was set up at the time of [Read].
type Server struct {
	info  client.Info
	login client.Endpoint // the tool's own; it names the user even if that is the default one

	settings     map[string]setting // by the name that Sigrun prefers
	isFenced     bool
	commands     Commands
	aclList      []string
	sentinels    []string // the users that Sentinels are logged in as
	users, roles map[string]*account

	settingsErr, usersErr error // why the server did not show its settings, or its users and commands; or nil
}

// Read asks a server for its settings, users and commands, and changes nothing. A command that the server refuses is no
// error: [Compare] then says what it could not compare.
func Read(ctx context.Context, conn *remote.Conn) (_ *Server, err error) {
	s := &Server{login: conn.As(cmp.Or(conn.User, acl.DefaultName), conn.CurrentPassword())}
	if s.info, err = conn.Info(ctx, "everything"); err != nil {
		return nil, err
	}
	if err := s.readSettings(ctx, conn); err != nil {
		return nil, err
	}
	s.usersErr = s.readUsers(ctx, conn)
	if !remote.Refused(s.usersErr) && s.usersErr != errUnreadable {
		return s, s.usersErr
	}
	return s, nil
}

// InGroup reports whether the server is a member of a quorum group.
func (s *Server) InGroup() bool { return s.info.InGroup() }

// Record is a server's users and settings, for a file. It has password hashes, but no other secrets.
type Record struct {
	Users    []string          `json:"users"` // as in ACL LIST
	Settings map[string]string `json:"settings"`
}

// Record returns all that [Copy] could take from s. It fails if s has not shown its users or its settings.
func (s *Server) Record() (Record, error) {
	r := Record{s.aclList, map[string]string{}}
	for name, setting := range s.settings {
		if _, isKnown := config.Lookup(name); isKnown && setting.shown() && !ignored(name) { // others may be secrets
			r.Settings[name] = setting.value
		}
	}
	return r, cmp.Or(s.usersErr, s.settingsErr)
}

// With returns s as it would be with the users and settings of r. [Compare] that with s to restore them.
func (s *Server) With(r Record) (*Server, error) {
	recorded := *s
	recorded.settings = map[string]setting{}
	maps.Copy(recorded.settings, s.settings)
	for name, value := range r.Settings {
		recorded.settings[name] = setting{value, configSet(name)}
	}
	return &recorded, recorded.parseAccounts(r.Users)
}

// Replicas returns the addresses of the replicas in a server's INFO. A tool that reads the stream has the port 0.
func Replicas(info client.Info) (addrs []string) {
	for replica := range info.Numbered("slave") {
		if replica["port"] != "0" {
			addrs = append(addrs, net.JoinHostPort(replica["ip"], replica["port"]))
		}
	}
	return addrs
}
