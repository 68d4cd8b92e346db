package decode

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"sigrun/internal/testkit"
)

const (
	python  = `{ "name": "Åse" "n": [ 0 -1 200 -200 70000 -70000 9223372036854775808 -1099511627776 1.5 ] `
	pickled = `pickle ` + python + `"ok": True "no": None "cart": __main__.Cart { state: { ` +
		`"items": collections.OrderedDict { "tea": [ 1 2 ] } "total": decimal.Decimal { "9.90" } } } ` +
		`"again": (the same as value 4) }`
	php = `{ "n": { 0: 0 1: -1 2: 300 3: -70000 4: -9223372036854775808 5: 1.5 } "ok": true "no": null "": "a\";b" ` +
		`0: Shop\Cart { "name": "Åse" "state": Shop\State`
)

// samples are the files of testdata/record, with the values that it has put into them.
var samples = map[string]string{
	"MessagePack": `MessagePack ` + python + `"ok": true "no": null "raw": "\xff" "long": "` +
		strings.Repeat("x", 33) + `" }`,
	"pickle.2": pickled,
	"pickle.5": pickled,
	"PHP":      `PHP ` + php + `:Paid } 1: Shop\Cart { "name": "Åse" "state": (the same as value 14) } }`,
	"igbinary": `igbinary ` + php + ` [ "Paid" ] } 1: Shop\Cart { "name": "Åse" "state": (the same as value 3) } }`,
	"Ruby": `Ruby Marshal { :n: [ 0 -1 122 123 -124 70000 -70000 1180591620717411303424 -1099511627776 1.5 ] ` +
		`:paid: true "no": nil :cart: Cart { :@name: "Åse" :@state: :paid } :again: (the same as value 1) }`,
	"Java": `Java Shop$Cart { id: -9007199254740993 gift: true total: 1.5 items: java.util.ArrayList { size: 3 ` +
		`0x00000003 "tea" java.lang.Integer { value: 7 } java.lang.Integer { value: 8 } } name: "tea" ` +
		`self: (the same as value 7) sizes: [ 1 -2 ] state: Shop$State.PAID }`,
}

func sample(t testing.TB, name string) []byte {
	data, err := os.ReadFile("testdata/" + name + ".bin")
	testkit.NoError(t, err)
	return data
}

func expect(t *testing.T, data []byte, want string) {
	t.Helper()
	v := Value(data, "")
	if got := strings.Join(append(v.Formats, strings.Fields(v.Text+v.Error)...), " "); got != want {
		t.Errorf("\n got %.1000s\nwant %s", got, want)
	}
}

func TestSamples(t *testing.T) {
	for name, want := range samples {
		data := sample(t, name)
		expect(t, data, want)
		format := strings.Join(Value(data, "").Formats, "")
		for end := range data {
			if Value(data[:end], format).Error == "" {
				t.Errorf("the first %d bytes of %s decoded, want a truncation error", end, name)
			}
		}
	}
	message, err := proto.Marshal(&descriptorpb.EnumDescriptorProto{
		Name:  new("state"),
		Value: []*descriptorpb.EnumValueDescriptorProto{{Name: new("paid"), Number: new(int32(-2))}},
	})
	testkit.NoError(t, err)
	expect(t, message, `Protobuf { 1: "state" 2: { 1: "paid" 2: -2 } }`)
	for _, text := range []string{"", "7", "00014", "hi", "{broken"} {
		expect(t, []byte(text), text)
	}
}

func TestCompression(t *testing.T) {
	for name, writer := range map[string]func(io.Writer) io.WriteCloser{
		"gzip":   func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"zlib":   func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) },
		"LZ4":    func(w io.Writer) io.WriteCloser { return lz4.NewWriter(w) },
		"Snappy": func(w io.Writer) io.WriteCloser { return s2.NewWriter(w, s2.WriterSnappyCompat()) },
		"zstd": func(w io.Writer) io.WriteCloser {
			encoder, _ := zstd.NewWriter(w)
			return encoder
		},
	} {
		compress := func(text string) []byte {
			var b bytes.Buffer
			w := writer(&b)
			_, _ = io.WriteString(w, text)
			testkit.NoError(t, w.Close())
			return b.Bytes()
		}
		expect(t, compress(`[9007199254740993,1.50]`), name+" JSON [ 9007199254740993, 1.50 ]")
		expect(t, compress(strings.Repeat("x", MaxInput+1)), name+" "+errTooLarge.Error())
	}
}

func TestLimits(t *testing.T) {
	nested := strings.Repeat("\x91", maxDepth+1) + "\x01"
	if v := Value([]byte(nested), "MessagePack"); !strings.Contains(v.Error, "deep") {
		t.Errorf("a deep list gives %+v, want a nesting error", v)
	}
	if v := Value([]byte(strings.Repeat("[", 25)+strings.Repeat("]", 25)), ""); len(v.Text) != 50 {
		t.Errorf("deep JSON gives %d bytes, want 50 (not indented)", len(v.Text))
	}
	longArray := "\xdc\xff\xff" + strings.Repeat("\xc2", 0xffff)
	if v := Value([]byte(longArray), ""); !strings.HasSuffix(v.Text, "(truncated)") {
		t.Errorf("a long list gives %d bytes, want it marked as truncated", len(v.Text))
	}
}

func FuzzValue(f *testing.F) {
	for name := range samples {
		f.Add(sample(f, name))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if v := Value(data, ""); len(v.Text) > MaxOutput+100 {
			t.Errorf("got %d bytes of text, want at most %d", len(v.Text), MaxOutput+100)
		}
	})
}
