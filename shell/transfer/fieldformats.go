package transfer

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/render"
)

// This file writes the rows of a FieldWriter in each format.

func (w *FieldWriter) writeJSON(columns []Column, places []int) error {
	names := make([][]byte, len(columns))
	for i, c := range columns {
		quoted, _ := jsontext.AppendQuote(nil, c.Name) // invalid UTF-8 is replaced
		names[i] = append(render.AppendSafeJSON(nil, quoted), ':')
	}
	out := bufio.NewWriterSize(w.out, writeBuffer)
	var line []byte
	err := w.eachRow(func(row []spooledCell) error {
		line = append(line[:0], '{')
		for i, at := range places {
			if row[at].present {
				line = append(render.AppendSafeJSON(append(line, names[i]...), row[at].content), ',')
			}
		}
		line = append(line[:len(line)-1], "}\n"...) // the keys are always present
		_, err := out.Write(line)
		return err
	})
	return errors.Join(err, out.Flush())
}

// asJSON returns the cell as compact JSON, or nil for a missing field.
func (c *fieldCell) asJSON() ([]byte, error) {
	switch isString := len(c.json) > 0 && c.json[0] == '"'; {
	case isString && len(c.text) == len(c.json)-len(`""`), !c.set: // it has no escapes, or is null or missing
		return c.json, nil
	case len(c.json) > 0:
		return jsontext.AppendFormat(nil, c.json, lenient...)
	case utf8.Valid(c.text):
		return render.AppendJSONString(nil, c.text, false), nil
	}
	return appendJSONBytes(nil, c.text), nil
}

// needsList reports whether the file needs the column cells.Base64Column, which makes import decode its cells. That is
// also the case if import would otherwise misinterpret the header.
func (w *FieldWriter) needsList(names []string) bool {
	isDecoded := func(c fieldColumn) bool { return c.seen&needsDecoding != 0 }
	if slices.ContainsFunc(w.columns, isDecoded) || slices.ContainsFunc(names, cells.IsBase64Column) {
		return true
	}
	changes := func(name string) bool { return textFactsOf(w.probe, []byte(name))&needsDecoding != 0 }
	return !w.format.HasFooter() && (cells.HasEscapes(names) || slices.ContainsFunc(names, changes))
}

func (w *FieldWriter) writeTable(columns []Column, places []int) error {
	var names []string
	for _, c := range columns {
		names = append(names, c.Name)
	}
	hasList := w.needsList(names)
	if hasList {
		names = append(names, w.unusedName(cells.Base64Column))
		columns = append(columns, Column{Name: names[len(places)]})
	}
	out, err := newRowWriter(w.format, w.out, columns)
	if err != nil {
		return err
	}
	if c, ok := out.(*csvWriter); ok {
		c.Style = w.probe.(*csvWriter).Style
		for i, name := range names {
			if !c.Prints([]byte(name)) { // a header cannot be in base64
				names[i] = render.SafeText(name)
			}
		}
		if err := c.Write(CellsOf(names...)); err != nil {
			return err
		}
	}
	texts, null := make([][]byte, len(columns)), []byte(NullCell)
	err = w.eachRow(func(row []spooledCell) error {
		var encoded cells.Base64List
		for i, at := range places {
			switch c := &row[at]; {
			case !c.present:
				texts[i] = null
			case hasList && c.asB64:
				texts[i] = []byte(encoded.Encode(names[i], c.content))
			default:
				texts[i] = c.content
			}
		}
		if hasList {
			texts[len(places)] = []byte(encoded.String())
		}
		err := out.Write(texts)
		if err != nil && w.format.HasFooter() { // only these formats can reject a row
			return fmt.Errorf("a record with the key %.60q: %w", row[hashKeyPlace].content, err)
		}
		return err
	})
	if err == nil {
		err = out.End()
	}
	return errors.Join(err, out.Close())
}
