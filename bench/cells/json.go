package cells

import (
	"fmt"

	"sigrun/bench/rig"
)

// userJSON has 224 bytes. Its numbers differ from one document to the next.
const userJSON = `{"id":1%%%%%%,"name":"user%%%%%%","email":"user%%%%%%@example.com","age":34,"active":true,` +
	`"score":98.5,"tags":["admin","beta","newsletters"],` +
	`"address":{"street":"Main-Street-12","city":"Lisbon","zip":"1000-001"},"visits":12}`

const setUser = "JSON.SET user:############ $ " + userJSON

var jsonCells = []Cell{
	{"json-mem", "json", "B/key", low, Times(0.5), Times(0.35), rig.WithModules(bytesPerKey(setUser)),
		fmt.Sprintf("resident growth per JSON document of %d bytes", len(userJSON))},
	moduleSpeedCell("json-set", "json", 0.5, 0.3, "JSON.SET of such a document, in pipelines of 50"),
	moduleSpeedCell("json-get-path", "json", 0.5, 0.3, "JSON.GET of a path"),
	moduleSpeedCell("json-get", "json", 1, 0.5, "JSON.GET of the whole document"),
	moduleSpeedCell("json-incr", "json", 1, 0.5, "JSON.NUMINCRBY"),
	moduleSpeedCell("json-large", "json", 1, 0.7, "JSON.ARRAPPEND inside one document that holds them all"),
}

func fillUsers(s *server, o rig.Options) { fillWith(s, setUser, o.Keys) }

func fillLargeDocument(s *server, o rig.Options) {
	s.Run("JSON.SET users $ {}")
	fillWith(s, "JSON.SET users $.u############ "+userJSON, o.Keys)
}
