package loadgen

// Template is an encoded batch with fields that change in place before each use. A field is a
// slice of the batch. Fields are filled in the order in which they were declared.
type Template struct {
	batch []byte
	fills []func()
}

// NewTemplate takes over batch.
func NewTemplate(batch []byte) *Template { return &Template{batch: batch} }

// Number makes field a decimal number with leading zeros. Digits that do not fit are left out.
func (t *Template) Number(field []byte, next func() uint64) {
	t.fills = append(t.fills, func() { putDigits(field, next()) })
}

// Text makes field a copy of what next returns, which must have its length.
func (t *Template) Text(field []byte, next func() []byte) {
	t.fills = append(t.fills, func() { copy(field, next()) })
}

// Next fills the fields and returns the batch. It is a [Source].
func (t *Template) Next() []byte {
	for _, fill := range t.fills {
		fill()
	}
	return t.batch
}

// putDigits takes two digits per long division, which halves the cost of a key.
func putDigits(b []byte, n uint64) {
	i := len(b)
	for ; i >= 2; i -= 2 {
		pair := byte(n % 100)
		n /= 100
		b[i-2], b[i-1] = '0'+pair/10, '0'+pair%10
	}
	if i == 1 {
		b[0] = '0' + byte(n%10)
	}
}
