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

	"sigrun/internal/acl"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Server is how one server was set up at the time of [Read].
type Server struct {
	info    client.Info
	login   string // the user that the tool is logged in as
	overTLS bool   // the tool's connection uses TLS

	settings     map[string]setting // by the name that Sigrun prefers
	commands     commandTable
	users, roles map[string]*account

	// Why the server did not show its settings, its users, or which commands are disabled; nil if it did.
	settingsErr, usersErr, disabledErr error
}

// Read asks a server for its settings, users and commands, and changes nothing. A command that the server refuses is no
// error: [Compare] then says what it could not compare.
func Read(ctx context.Context, conn *remote.Conn) (*Server, error) {
	info, err := conn.Info(ctx, "all")
	if err != nil {
		return nil, err
	}
	ownSection, err := conn.Info(ctx, "sigrun") // "all" omits it
	if err != nil && !remote.Refused(err) {
		return nil, err
	}
	maps.Copy(info, ownSection)

	s := &Server{info: info, login: cmp.Or(conn.User, acl.DefaultName), overTLS: conn.TLS != nil}
	for _, read := range []func(context.Context, *remote.Conn) error{s.readSettings, s.readCommands, s.readUsers} {
		if err := read(ctx, conn); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *Server) isSigrun() bool  { return s.info["sigrun_version"] != "" }
func (s *Server) inGroup() bool   { return s.info["quorum_state"] != "" }
func (s *Server) inCluster() bool { return s.info["cluster_enabled"] == "1" }

// hasReplicas reports whether servers follow s that have their own users and settings, unlike a group's members.
func (s *Server) hasReplicas() bool { return s.info.Int("connected_slaves") > 0 && !s.inGroup() }
