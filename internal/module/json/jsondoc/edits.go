package jsondoc

// Replace puts v in place of the value at p.
func (e *Editor) Replace(p Place, v Value) {
	e.edit(p, func(old Value) Value {
		e.freeLinked(old.item)
		return e.spill(v)
	})
}

// Overwrite is Replace for numbers, given a view of the old one. It reports whether it could change that in place. If
// so, all views stay valid.
func (e *Editor) Overwrite(old, number Value) bool {
	fits := e.snapshot == nil && len(old.item) == len(number.item)
	if fits {
		copy(old.item, number.item)
	}
	return fits
}

// Clear empties the array or object at p.
func (e *Editor) Clear(p Place) { e.edit(p, e.emptied) }

// emptied frees the content of a container, and returns an empty one of the same kind.
func (e *Editor) emptied(v Value) Value {
	e.freeLinked(v.item)
	return e.container(v.Kind(), nil, 0)
}

// Insert puts values before element i of the array at p, for 0 ≤ i ≤ Len.
func (e *Editor) Insert(p Place, i int, values []Value) {
	e.edit(p, func(array Value) Value {
		size := 0
		for _, v := range values {
			size += min(len(v.item), maxInline)
		}
		run := e.reserve(size)
		for _, v := range values {
			run = append(run, e.spill(v).item...)
		}
		return e.splice(array, change{from: i, to: i, run: run, count: len(values)})
	})
}

// Delete removes the elements from..to-1 of the array at p, for 0 ≤ from ≤ to ≤ Len.
func (e *Editor) Delete(p Place, from, to int) {
	if from == to {
		return
	}
	e.edit(p, func(array Value) Value {
		if to-from == array.Len() {
			return e.emptied(array)
		}
		c := array.Cursor(from)
		for range to - from {
			e.freeLinked(c.Next().item)
		}
		return e.splice(array, change{from: from, to: to})
	})
}

// AddMember appends a member to the object at p, which must have no member of that name.
func (e *Editor) AddMember(p Place, name []byte, v Value) {
	e.edit(p, func(object Value) Value {
		storedName := e.newString(name, nil)
		storedValue := e.spill(v)
		member := e.concat(storedName.item, storedValue.item)

		n := object.Len()
		object = e.addKey(object, name, n)
		return e.splice(object, change{from: 2 * n, to: 2 * n, run: member, count: 2})
	})
}

// RemoveMember removes member i of the object at p. As in RedisJSON, the last member takes its position.
func (e *Editor) RemoveMember(p Place, i int) {
	e.edit(p, func(object Value) Value {
		last := object.Len() - 1
		if last == 0 {
			return e.emptied(object)
		}
		// The splices below overwrite both members.
		removed := e.copyMember(object, i)
		moved := e.copyMember(object, last)

		object = e.removeKey(object, object.firstOf(removed).Bytes(), i)
		object = e.splice(object, change{from: 2 * last, to: 2*last + 2})
		if i < last {
			name := object.firstOf(moved).Bytes()
			object = e.addKey(object, name, i)
			object = e.removeKey(object, name, last)
			object = e.splice(object, change{from: 2 * i, to: 2*i + 2, run: moved, count: 2})
		}
		e.freeLinked(removed)
		return object
	})
}

// copyMember returns the two items of member i in scratch.
func (e *Editor) copyMember(object Value, i int) []byte {
	c := object.Cursor(2 * i)
	name := c.Next()
	value := c.Next()
	return e.concat(name.item, value.item)
}

// AppendString appends UTF-8 text to the string at p.
func (e *Editor) AppendString(p Place, suffix []byte) {
	e.edit(p, func(old Value) Value {
		s := old.Bytes()
		size := len(s) + len(suffix)

		if l := link(old.item); l[0] == tagBlob && size <= e.Doc.Heap.Size(l.ref()) {
			// The blob grows in place even under a snapshot, which reads only up to the old size.
			copy(e.space.Bytes(l.ref(), size)[len(s):], suffix)
			return e.view(appendLink(e.reserve(linkSize), tagBlob, l.ref(), size))
		}

		grown := e.newString(s, suffix)
		e.freeLinked(old.item)
		return grown
	})
}

var emptyObject = Value{item: []byte{tagObject8, 0, 0}}

// Merge applies a JSON Merge Patch (RFC 7396) to the value at p. It may append to p.
//
// A patch that is not an object replaces the value. An object is applied member by member: null removes the member of
// that name, and anything else is merged into it. So arrays are always replaced whole.
func (e *Editor) Merge(p Place, patch Value) {
	if patch.Kind() != Object {
		e.Replace(p, patch)
		return
	}
	if e.Doc.Root().At(p).Kind() != Object {
		e.Replace(p, emptyObject)
	}

	for name, v := range patch.Members() {
		object := e.Doc.Root().At(p) // each edit invalidates the previous view
		_, i := object.Find(name)
		exists := i >= 0
		switch {
		case v.Kind() == Null:
			if exists {
				e.RemoveMember(p, i)
			}
		case exists:
			e.Merge(append(p, int32(i)), v)
		case v.Kind() == Object: // adding it as it is would keep its nulls
			i = object.Len()
			e.AddMember(p, name, emptyObject)
			e.Merge(append(p, int32(i)), v)
		default:
			e.AddMember(p, name, v)
		}
	}
}
