package search

import (
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/resp"
)

// WriteResultsHeader begins a RESP3 reply of FT.SEARCH or FT.AGGREGATE. The caller then writes the results, followed by
// the map key and value for the warnings.
func WriteResultsHeader(w *resp.Writer, total int, expand bool) {
	w.Raw("%5\r\n+attributes\r\n*0\r\n+total_results\r\n")
	w.Int(int64(total))
	if expand {
		w.Raw("+format\r\n+EXPAND\r\n+results\r\n")
	} else {
		w.Raw("+format\r\n+STRING\r\n+results\r\n")
	}
}

// InsertHeader calls insertHead, which inserts a header at mark and so shifts the rest of w. If there is much to shift,
// the query's locks are released meanwhile.
func InsertHeader(w *resp.Writer, mark int, b *budget.Budget, insertHead func()) {
	if w.Mark()-mark > budget.QuickCopy {
		b.Unlocked(insertHead)
	} else {
		insertHead()
	}
}
