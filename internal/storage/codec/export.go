package codec

import "fmt"

// Export returns the dictionaries that frames outside of memory need, by slot number. A process uses it to leave such
// frames to its successor.
func (c *Codec) Export() map[uint8][]byte {
	dictionaries := map[uint8][]byte{}
	for i := range c.slots {
		if d := c.slots[i].Load(); d != nil && d.held.Load() > 0 {
			dictionaries[d.slot] = d.encoded
		}
	}
	return dictionaries
}

// Import installs a result of Export in a codec that has not been used yet. The dictionaries stay until release is
// called, and from then on while frames hold them. They never compress anything, so their audiences do not matter.
func (c *Codec) Import(dictionaries map[uint8][]byte) (release func(), err error) {
	var imported []uint8
	release = func() {
		for _, slot := range imported {
			c.Hold(slot, -1)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for slot, encoded := range dictionaries {
		d, err := newDictionary(encoded)
		if err == nil && (slot >= MaxDictionaries || c.slots[slot].Load() != nil) {
			err = fmt.Errorf("there is no room for dictionary %d", slot)
		}
		if err != nil {
			release()
			return nil, err
		}
		d.slot = slot
		d.held.Store(1)
		c.slots[slot].Store(d)
		c.account(d, 1)
		imported = append(imported, slot)
	}
	return release, nil
}
