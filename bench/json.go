package main

import (
	"fmt"
	"strings"
)

// userJSON has 224 bytes. Its numbers differ from one document to the next.
const userJSON = `{"id":1%%%%%%,"name":"user%%%%%%","email":"user%%%%%%@example.com","age":34,"active":true,"score":98.5,` +
	`"tags":["admin","beta","newsletters"],"address":{"street":"Main-Street-12","city":"Lisbon","zip":"1000-001"},"visits":12}`

const setUser = "JSON.SET user:############ $ " + userJSON

func init() {
	shapes["json"] = strings.Fields(setUser)
	dataSets["json"] = func(r *rig, s *server) error { return fillWith(s, setUser, r.opts.keys) }
	dataSets["json-large"] = func(r *rig, s *server) error {
		if _, err := s.control.do("JSON.SET", "users", "$", "{}"); err != nil {
			return err
		}
		return fillWith(s, "JSON.SET users $.u############ "+userJSON, r.opts.keys)
	}
	cells = append(cells, cell{"json-mem", "json", "B/key", false, times(0.5), times(0.35), withModules(bytesPerKey("json")),
		fmt.Sprintf("resident growth per JSON document of %d bytes", len(userJSON))})
	for _, c := range []struct {
		name, command, needs, about string
		bar, goal                   float64
	}{
		{"json-set", setUser, "json", "JSON.SET of such a document, in pipelines of 50", 0.5, 0.3},
		{"json-get-path", "JSON.GET user:############ $.address.city", "json", "JSON.GET of a path", 0.5, 0.3},
		{"json-get", "JSON.GET user:############", "json", "JSON.GET of the whole document", 1, 0.5},
		{"json-incr", "JSON.NUMINCRBY user:############ $.visits 1", "json", "JSON.NUMINCRBY", 1, 0.5},
		{"json-large", "JSON.ARRAPPEND users $.u############.tags 1", "json-large", "JSON.ARRAPPEND inside one document that holds them all", 1, 0.7},
	} {
		loads[c.name] = loadSpec{c.command, manyKeys, 50, 1_000_000, c.needs, true}
		cells = append(cells, cell{c.name, "json", "µs CPU/op", false, times(c.bar), times(c.goal), withModules(speed(c.name)), c.about})
	}
}
