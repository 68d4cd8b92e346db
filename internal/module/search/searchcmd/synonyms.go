package searchcmd

import (
	"maps"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
)

// synUpdate is FT.SYNUPDATE index group [SKIPINITIALSCAN] term ...
func (f indexCommands) synUpdate(c *command.Ctx) error {
	ix, err := f.openToChange(c)
	if err != nil {
		return err
	}
	def, group, words := ix.Schema(), string(c.Arg(2)), c.Argv[3:]
	if len(words) > 0 && command.Is(words[0], "skipinitialscan") {
		words = words[1:]
	}
	for _, word := range words {
		if !c.Budget().Keep(int(search.Resident(def.SynonymBytes(group, string(word))))) {
			return c.Budget().Err()
		}
	}
	before := search.DefinitionBytes(def)
	ix.Lock()
	defer ix.Unlock()
	for _, word := range words {
		def.AddSynonym(group, string(word))
	}
	ix.Charge(search.DefinitionBytes(def) - before)
	return propagate(c, "FT.SYNUPDATE", c.Argv[1:]...)
}

// sortedBytes is about what a word takes in a list that grows and is sorted.
const sortedBytes = 24

// synDump is FT.SYNDUMP index.
func (f indexCommands) synDump(c *command.Ctx) error {
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return err
	}
	synonyms := ix.Schema().Synonyms
	if !c.Budget().Take(sortedBytes * len(synonyms)) {
		return c.Budget().Err()
	}
	c.W.Map(len(synonyms))
	for _, word := range slices.Sorted(maps.Keys(synonyms)) {
		write(c.W, bulk(word), bulkStrings(synonyms[word]))
	}
	return nil
}
