// Package web is the console's page: plain ES modules and one style sheet, which need no build step.
//
// assets/app.js is the entry. lib has what all screens share, screens one module for each, and values one viewer for
// each data type. Three rules hold throughout:
//
//   - Data is a string of bytes, one character for each (lib/bytes.js). Nothing parses it as JSON or as a number in
//     order to write it back.
//   - Data reaches the page only as text nodes (lib/dom.js).
//   - Every URL is relative, so the console works under any path.
package web

import (
	"cmp"
	"embed"
	"net/http"
	"path"
	"strings"
)

//go:embed assets
var assets embed.FS

// Handler serves the page's files.
func Handler() http.Handler {
	// The system's own table is wrong for scripts on some machines, and the browser would then refuse them.
	types := map[string]string{
		".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml",
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), "index.html")
		content, err := assets.ReadFile("assets/" + name)
		if err != nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", types[path.Ext(name)]+"; charset=utf-8")
		_, _ = w.Write(content) // fails only if the browser has disconnected
	})
}
