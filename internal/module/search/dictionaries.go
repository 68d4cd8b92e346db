package search

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"sigrun/internal/storage/keyspace"
)

// About how many bytes a dictionary takes besides its name, and a word besides its text.
const (
	dictionaryBytes = 384
	slotBytes       = 48
	textCopies      = 2 // a snapshot begins with a copy of all words
)

// Dictionary is a word list for spelling. A nil one is empty.
type Dictionary struct {
	mu    sync.RWMutex // guards words, which a long FT.SPELLCHECK reads without a worker lock
	words map[string]bool
	slots int // peak number of words, since a map never shrinks
	text  int // total length of the words in bytes
}

// Has reports whether d has a word.
func (d *Dictionary) Has(word string) bool {
	if d == nil {
		return false
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.words[word]
}

// Words yields the words in no order. d may change during a call of yield, as a map may.
func (d *Dictionary) Words() iter.Seq[string] {
	return func(yield func(string) bool) {
		d.mu.RLock()
		for word := range d.words {
			d.mu.RUnlock()
			if !yield(word) {
				return
			}
			d.mu.RLock()
		}
		d.mu.RUnlock()
	}
}

func (d *Dictionary) sorted() []string {
	words := slices.AppendSeq(make([]string, 0, d.Len()), d.Words())
	slices.Sort(words)
	return words
}

// Len is the number of words.
func (d *Dictionary) Len() int { return len(d.words) }

func (d *Dictionary) bytes() int { return slotBytes*d.slots + textCopies*d.text }

// Growth is about how many resident bytes it takes to add words to d.
func (d *Dictionary) Growth(words [][]byte) int {
	size := 0
	for _, word := range words {
		if !d.Has(string(word)) {
			size += slotBytes + textCopies*len(word)
		}
	}
	return int(Resident(size))
}

// Dictionaries holds a server's spelling dictionaries. They change only with all partitions locked.
type Dictionaries struct {
	service *Service
	byName  map[string]*Dictionary
	counted int // heap bytes accounted for so far
}

// Named returns a dictionary, or nil.
func (ds *Dictionaries) Named(name []byte) *Dictionary { return ds.byName[string(name)] }

// encodedBytes is about the most that all dictionaries take in an RDB file or as commands. A buffer that
// grew to this size step by step would leave four times as much garbage.
func (ds *Dictionaries) encodedBytes() (n int) {
	const perDictionary, perWord = 64, 18
	for name, d := range ds.byName {
		n += perDictionary + len(name) + d.text + perWord*d.Len()
	}
	return n
}

func (ds *Dictionaries) count(bytes int) {
	ds.counted += bytes
	ds.service.Account(Resident(bytes))
}

// Open returns a dictionary for a change, and creates it if need be.
func (ds *Dictionaries) Open(t *keyspace.Txn, name string) *Dictionary {
	first := len(ds.byName) == 0
	d := ds.open(name)
	if first { // install the indexer, so that FLUSHALL clears the dictionaries
		ds.service.Catalog.publish(t.Global())
	}
	return d
}
func (ds *Dictionaries) open(name string) *Dictionary {
	if ds.byName == nil {
		ds.byName = map[string]*Dictionary{}
	}
	if ds.byName[name] == nil {
		ds.byName[name] = &Dictionary{words: map[string]bool{}}
		ds.count(dictionaryBytes + textCopies*len(name))
	}
	return ds.byName[name]
}

// Add adds words to d, and counts those that are new.
func (ds *Dictionaries) Add(d *Dictionary, words [][]byte) (added int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.bytes()
	for _, word := range words {
		if !d.words[string(word)] {
			d.words[string(word)] = true
			d.text += len(word)
			added++
		}
	}
	d.slots = max(d.slots, len(d.words))
	ds.count(d.bytes() - before)
	return added
}

// Delete removes words from d, and counts those that were there.
func (ds *Dictionaries) Delete(d *Dictionary, words [][]byte) (deleted int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.bytes()
	for _, word := range words {
		if d.words[string(word)] {
			delete(d.words, string(word))
			d.text -= len(word)
			deleted++
		}
	}
	if len(d.words) < d.slots/2 {
		d.words = maps.Collect(maps.All(d.words))
		d.slots = len(d.words)
	}
	ds.count(d.bytes() - before)
	return deleted
}

// replace sets the words of a dictionary. It takes ownership of the map.
func (ds *Dictionaries) replace(name string, words map[string]bool) {
	d := ds.open(name)
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.bytes()
	d.words, d.slots, d.text = words, len(words), 0
	for word := range words {
		d.text += len(word)
	}
	ds.count(d.bytes() - before)
}

func (ds *Dictionaries) clear() {
	ds.byName = nil
	ds.count(-ds.counted)
}
