// Package servercmd implements the commands that act on the server as a whole: COMMAND, CONFIG and MODULE, those on
// whole databases, and those that save data or stop the server.
package servercmd
