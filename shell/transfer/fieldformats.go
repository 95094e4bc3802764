package transfer

import (
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/render"
)

// This file writes the rows of a FieldWriter in each format.

func (w *FieldWriter) writeJSON(columns []Column, places []int) error {
	out := newJSONLWriter(w.out)
	encoder := jsontext.NewEncoder(&out.line, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	err := w.eachRow(func() error {
		out.line.Reset()
		err := encoder.WriteToken(jsontext.BeginObject)
		for i, at := range places {
			err = errors.Join(err, w.cells[at].encode(encoder, columns[i].Name))
		}
		if err := errors.Join(err, encoder.WriteToken(jsontext.EndObject)); err != nil {
			return err
		}
		_, err = out.out.Write(render.AppendSafeJSON(nil, out.line.Bytes()))
		return err
	})
	return errors.Join(err, out.End())
}

// encode writes the cell as a member of a JSON object. It writes nothing for a missing field.
func (c fieldCell) encode(to *jsontext.Encoder, name string) (err error) {
	value := c.json
	switch {
	case len(value) > 0:
	case !c.set:
		return nil
	case utf8.Valid(c.text):
		value, err = jsontext.AppendQuote(nil, c.text)
	default:
		value, err = json.Marshal(jsonBytes(c.text))
	}
	return errors.Join(err, to.WriteToken(jsontext.String(name)), to.WriteValue(value))
}

// needsList reports whether the file needs the column cells.Base64Column, which makes import decode its cells. That is
// also the case if import would otherwise misinterpret the header.
func (w *FieldWriter) needsList(names []string) bool {
	if w.encoded || slices.ContainsFunc(names, cells.IsBase64Column) {
		return true
	}
	changes := func(name string) bool { return w.changes([]byte(name)) }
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
		if err := c.Write(names); err != nil {
			return err
		}
	}
	texts := make([]string, len(columns))
	err = w.eachRow(func() error {
		var encoded cells.Base64List
		for i, at := range places {
			switch c := w.cells[at]; {
			case !c.set:
				texts[i] = NullCell
			case hasList && needsBase64(out, c.text):
				texts[i] = encoded.Encode(names[i], c.text)
			default:
				texts[i] = string(c.text)
			}
		}
		if hasList {
			texts[len(places)] = encoded.String()
		}
		return out.Write(texts)
	})
	if err == nil {
		err = out.End()
	}
	return errors.Join(err, out.Close())
}
