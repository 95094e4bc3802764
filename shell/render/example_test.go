package render_test

import (
	"errors"
	"fmt"
	"os"

	"github.com/arionkv/arion/shell/render"
)

// A command describes its result once, and the user's flags choose the format and the rows.
func ExamplePrinter_Begin() {
	for _, format := range []render.Format{render.Table, render.CSV, render.JSONL} {
		p := render.Printer{Out: os.Stdout, Format: format, Quiet: true, View: render.View{Sort: "-size"}}
		result := p.Begin(render.Shape{Columns: render.Columns("key", "size", "+rate")})
		err := errors.Join(
			result.Row(render.Bytes("ada"), render.Size(900), render.Rate(12.5)),
			result.Row(render.Bytes("bob"), render.Size(2048), nil),
			result.Done(render.Summary{}),
		)
		if err != nil {
			fmt.Println(err)
		}
	}
	// Output:
	// key      size
	// "bob"  2.0 KB
	// "ada"   900 B
	// key,size,rate
	// bob,2048,
	// ada,900,12.5
	// {"key":{"utf8":"bob"},"size":2048,"rate":null}
	// {"key":{"utf8":"ada"},"size":900,"rate":12.5}
}
