// Package remote is how "sigrun migrate" talks to servers. It adds idle timeouts and reconnecting
// to package client. It never repeats a command by itself, and keeps passwords out of its errors.
package remote

import (
	"errors"

	"sigrun/internal/net/client"
)

// Endpoint says how to reach a server and log in.
type Endpoint = client.Endpoint

// ParseURL is [client.ParseURL] for a whole server.
func ParseURL(text string) (Endpoint, error) {
	e, err := client.ParseURL(text)
	if e.DB != 0 {
		return Endpoint{}, errors.New("a URL cannot select a database: all databases are included")
	}
	return e, err
}
