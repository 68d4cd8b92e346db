package testkit

import (
	"encoding/binary"
	"fmt"
	"strings"

	"sigrun/internal/base/rng"
)

// Document returns JSON text of about 700 bytes that depends only on n. As with real documents, it shrinks a little by
// itself, and to less than a third with a dictionary.
func Document(n int) string {
	r := rng.New(uint64(n))
	pick := func(words string) string {
		all := strings.Fields(words)
		return all[r.Uint64n(uint64(len(all)))]
	}
	var items []string
	for range 2 + r.Uint64n(3) {
		items = append(items, fmt.Sprintf(`{"product":"%s","colour":"%s","quantity":%d,"gift_wrapped":false}`,
			pick("armchair bookshelf lampshade tablecloth wardrobe"), pick("amber crimson turquoise"), r.Uint64n(9)))
	}
	return fmt.Sprintf(`{"order":%d,"status":"%s","checksum":"%016x",`+
		`"customer":{"name":"%s","email":"u%d@example.org",`+
		`"newsletter":true,"address":{"street":"%d High Street","city":"%s","country":"United Kingdom"}},`+
		`"items":[%s],"payment":{"method":"%s","currency":"GBP","total":%d.5},`+
		`"terms":"Goods may be returned within thirty days if they are unused and in their original packaging."}`,
		n, pick("pending shipped delivered cancelled"), r.Uint64(), pick("Ada Brian Carol Dennis Edsger"),
		r.Uint64n(1e6), r.Uint64n(200), pick("Leeds Bristol Glasgow Cardiff"), strings.Join(items, ","),
		pick("card transfer invoice"), r.Uint64n(900))
}

// Noise returns size bytes that depend only on n, and that do not compress.
func Noise(n, size int) string {
	r, b := rng.New(uint64(n)), make([]byte, 0, size+7)
	for len(b) < size {
		b = binary.LittleEndian.AppendUint64(b, r.Uint64())
	}
	return string(b[:size])
}
