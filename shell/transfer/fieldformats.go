package transfer

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/shell/render"
)

// This file writes the rows of a FieldWriter in each format.

func (w *FieldWriter) writeCSV(columns []Column, places []int) error {
	texts := make([]string, len(columns))
	for i, c := range columns {
		texts[i] = w.csvText([]byte(c.Name))
	}
	out, err := newCSVWriter(w.format, w.out, texts)
	if err != nil {
		return err
	}
	err = w.eachRow(func() error {
		for i, at := range places {
			texts[i] = w.csvText(w.cells[at].text)
		}
		return out.csv.Write(texts)
	})
	return errors.Join(err, out.End())
}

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

func (w *FieldWriter) writeTable(columns []Column, places []int) error {
	if w.encoded {
		columns = append(columns, Column{Name: w.unusedName(base64Column)})
	}
	out, err := newRowWriter(w.format, w.out, columns)
	if err != nil {
		return err
	}
	texts := make([]string, len(columns))
	err = w.eachRow(func() error {
		var encoded []string
		for i, at := range places {
			switch c := w.cells[at]; {
			case !c.set:
				texts[i] = NullCell
			case needsBase64(out, c.text):
				texts[i] = base64.StdEncoding.EncodeToString(c.text)
				encoded = append(encoded, columns[i].Name)
			default:
				texts[i] = string(c.text)
			}
		}
		if w.encoded {
			texts[len(places)] = strings.Join(encoded, " ")
		}
		return out.Write(texts)
	})
	if err == nil {
		err = out.End()
	}
	return errors.Join(err, out.Close())
}
