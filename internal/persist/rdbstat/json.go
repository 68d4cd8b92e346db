package rdbstat

import (
	"encoding/json"
	"io"
	"unicode/utf8"

	"sigrun/internal/storage/rdb/rdbcheck"
)

// document is the report in JSON.
type document struct {
	File      string            `json:"file"`
	OK        bool              `json:"ok"`
	Version   int               `json:"rdb_version"`
	Size      int64             `json:"size"` // bytes read
	Aux       map[string]string `json:"aux"`
	Error     *finding          `json:"error,omitempty"`
	Keys      int64             `json:"keys"`
	Expires   int64             `json:"expires"`
	Expired   int64             `json:"already_expired"`
	Functions int64             `json:"functions"`
	Scripts   int64             `json:"lua_scripts"`
	Databases []database        `json:"databases"`
	Biggest   []big             `json:"biggest"`
}

type finding struct {
	Offset int64  `json:"offset"`
	Text   string `json:"text"`
	Doing  string `json:"doing"`
	keyName
	Type string `json:"type,omitempty"`
}

// keyName has one of two fields, because a JSON string cannot hold a binary name.
type keyName struct {
	Key    *string `json:"key,omitempty"`
	Base64 []byte  `json:"key_base64,omitempty"`
}

func nameOf(key string) keyName {
	if utf8.ValidString(key) {
		return keyName{Key: &key}
	}
	return keyName{Base64: []byte(key)}
}

type big struct {
	Big
	keyName
}

type database struct {
	DB    uint64                  `json:"db"`
	Types map[string]groupFigures `json:"types"`
}

type groupFigures struct {
	Keys           int64 `json:"keys"`
	Expires        int64 `json:"expires"`
	Expired        int64 `json:"already_expired"`
	KeyBytes       int64 `json:"key_bytes"`
	ValueBytes     int64 `json:"value_bytes"`
	FileBytes      int64 `json:"file_bytes"`
	Elements       int64 `json:"elements"`
	MostElements   int64 `json:"most_elements"`
	LargestElement int64 `json:"largest_element"`
}

func (g *Group) figures() groupFigures {
	return groupFigures{
		Keys:           g.Keys,
		Expires:        g.Expires,
		Expired:        g.Expired,
		KeyBytes:       g.KeyBytes,
		ValueBytes:     g.ValueBytes,
		FileBytes:      g.FileBytes,
		Elements:       g.Elements,
		MostElements:   g.MostElements,
		LargestElement: g.LargestElement,
	}
}

// PrintJSON writes the result of a check and the statistics as one document. It omits types that have no keys.
func (s *Stats) PrintJSON(w io.Writer, name string, r rdbcheck.Result) error {
	d := document{
		File:      name,
		OK:        r.OK,
		Version:   r.Version,
		Size:      r.Size,
		Aux:       map[string]string{},
		Keys:      r.Keys,
		Expires:   r.Expires,
		Expired:   r.Expired,
		Functions: r.Functions,
		Scripts:   r.Scripts,
		Databases: []database{}, // an empty list, not null
		Biggest:   []big{},
	}
	for _, b := range s.big {
		d.Biggest = append(d.Biggest, big{b, nameOf(b.Key)})
	}
	for _, aux := range r.Aux {
		d.Aux[aux.Name] = aux.Value
	}
	if f := r.Finding; f != nil {
		d.Error = &finding{Offset: f.Offset, Text: f.Text, Doing: f.Doing, Type: f.Type}
		if f.Key != nil {
			d.Error.keyName = nameOf(string(f.Key))
		}
	}

	for _, db := range s.Databases() {
		byType := map[string]groupFigures{}
		for i, g := range s.dbs[db] {
			if g.Keys > 0 {
				byType[types[i]] = g.figures()
			}
		}
		d.Databases = append(d.Databases, database{DB: db, Types: byType})
	}

	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(d)
}
