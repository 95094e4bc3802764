package render

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"math"
	"strings"
	"time"
	"unicode/utf8"
)

// jsonResult writes one object per command. Rows are written as they come, so
// a scan of any length takes no memory; what is known only at the end follows
// them:
//
//	{"verb":"get","rows":[{"value":{"utf8":"x"}}],"row_count":1,
//	 "ok":true,"code":"OK","elapsed_ms":0.8,"partition":5,"node":"…"}
type jsonResult struct {
	p     *Printer
	shape Shape
	count int
}

func (r *jsonResult) Row(values ...any) error {
	r.count++
	_, err := r.p.Out.Write(r.appendRow(nil, values, r.count == 1))
	return err
}

func (r *jsonResult) stream() (rowFormat, *int) { return rowFormat{r.p.Out, r.appendRow}, &r.count }

func (r *jsonResult) appendRow(buf []byte, row []any, first bool) []byte {
	if first {
		buf = r.open(buf)
	} else {
		buf = append(buf, ',')
	}
	return appendObject(buf, r.shape.Columns, row)
}

// open appends the start of the object. It is deferred until there is something to print, so
// that beginning a result writes nothing.
func (r *jsonResult) open(buf []byte) []byte {
	buf = appendMember(append(buf, '{'), "verb", r.shape.Verb)
	return append(buf, `,"rows":[`...)
}

func (r *jsonResult) Done(s Summary) error { return r.summary(r.closeRows(), s) }

func (r *jsonResult) summary(buf []byte, s Summary) error {
	buf = appendMember(buf, "ok", s.Code == "")
	buf = appendMember(buf, "code", cmp.Or(s.Code, "OK"))
	if s.Code == "" && s.Exit != 0 { // the command ran to its end, but found or rejected something
		buf = appendMember(buf, "exit", s.Exit)
	}
	buf = appendElapsed(buf, s.Took)
	for _, f := range s.Fields {
		buf = appendMember(buf, f.Name, f.Value)
	}
	return r.end(appendWhere(buf, s.Where))
}

// Fail ends the object with the failure. If Out cannot be written, as on a full disk, the failure goes to Err as text.
func (r *jsonResult) Fail(f Failure, took time.Duration) error {
	if r.p.Unseen {
		r.p.PrintFailure(f)
	}
	err := r.failure(r.closeRows(), f, took)
	if err != nil {
		r.p.PrintFailure(f)
	}
	return err
}

func (r *jsonResult) failure(buf []byte, f Failure, took time.Duration) error {
	buf = appendMember(buf, "ok", false)
	buf = appendMember(buf, "code", f.Code)
	buf = appendElapsed(buf, took)
	buf = append(buf, `,"error":{`...)
	buf = appendMember(buf, "what", f.What)
	buf = appendMember(buf, "cause", f.Cause)
	buf = appendMember(buf, "try", f.Try)
	if f.At != "" {
		buf = appendMember(buf, "at", f.At)
	}
	if f.OtherCluster {
		buf = appendMember(buf, "other_cluster", true)
	}
	if len(f.WarningCodes) > 0 {
		buf = appendMember(buf, "warning_codes", f.WarningCodes)
	}
	buf = appendMember(buf, "exit", f.Exit)
	return r.end(append(buf, '}'))
}

func (r *jsonResult) closeRows() []byte {
	var buf []byte
	if r.count == 0 {
		buf = r.open(nil)
	}
	return appendMember(append(buf, ']'), "row_count", r.count)
}

func (r *jsonResult) end(buf []byte) error {
	_, err := r.p.Out.Write(append(buf, '}', '\n'))
	return err
}

func appendElapsed(buf []byte, d time.Duration) []byte {
	return appendMember(buf, "elapsed_ms", float64(d.Microseconds())/1000)
}

func appendWhere(buf []byte, w Where) []byte {
	if w.Node == "" {
		return buf
	}
	buf = appendMember(buf, "table", w.Table)
	buf = appendMember(buf, "partition", w.Partition)
	buf = appendMember(buf, "node", w.Node)
	if w.Index != 0 {
		buf = appendMember(buf, "index", w.Index)
	}
	return buf
}

// appendMember writes "name":value, with a comma unless it opens an object.
func appendMember(buf []byte, name string, value any) []byte {
	if last := buf[len(buf)-1]; last != '{' {
		buf = append(buf, ',')
	}
	return appendJSON(append(appendText(buf, name), ':'), value)
}

func appendText(buf []byte, text string) []byte {
	if !utf8.ValidString(text) {
		return AppendSafeJSON(buf, encodeJSON(text))
	}
	return AppendJSONString(buf, []byte(text), false)
}

// appendJSON appends the encoding of value, or null if it has none, such as NaN. Earlier rows have
// been written by then, so failing would leave an unfinished object.
func appendJSON(buf []byte, value any) []byte {
	switch v := value.(type) { // reflection is too slow for the types of long results
	case nil:
		return append(buf, "null"...)
	case storedText:
		return appendText(buf, string(v))
	case json.Number:
		if len(v) > 0 && strings.Trim(string(v), "-+.eE0123456789") == "" && json.Valid([]byte(v)) {
			return append(buf, v...)
		}
	case Bytes:
		if utf8.Valid(v) {
			return append(AppendJSONString(append(buf, `{"utf8":`...), v, false), '}')
		}
	}
	return AppendSafeJSON(buf, encodeJSON(jsonValue(value)))
}

func encodeJSON(value any) []byte {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // "help <command>" is to be read by people, too
	if err := e.Encode(value); err != nil {
		return []byte("null")
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}

// jsonValue gives what stands for a value in JSON. Keys and values are objects:
// "utf8" alone when they are text; otherwise "b64" has the bytes and "utf8" a
// readable stand-in.
func jsonValue(value any) any {
	switch v := value.(type) {
	case Bytes:
		if utf8.Valid(v) {
			return jsonBytes{UTF8: string(v)}
		}
		return jsonBytes{UTF8: lossyText(v), B64: base64.StdEncoding.EncodeToString(v)}
	case []string:
		if v == nil {
			return []string{}
		}
	case Size:
		return int64(v)
	case Rate:
		return math.Round(float64(v)*10) / 10
	case time.Time:
		return v.Format(time.RFC3339)
	case time.Duration:
		return float64(v.Microseconds()) / 1000
	}
	return value
}

// lossyText encodes bytes as a string, with the escape \ufffd for each byte that is not UTF-8. Package json would
// escape that character only with some compilers.
func lossyText(b []byte) json.RawMessage {
	text, done := []byte{'"'}, 0
	appendValid := func(end int) {
		if done < end {
			quoted := encodeJSON(string(b[done:end]))
			text = append(text, quoted[1:len(quoted)-1]...)
		}
	}
	for i, r := range string(b) {
		if r == utf8.RuneError && !bytes.HasPrefix(b[i:], []byte("\ufffd")) {
			appendValid(i)
			text, done = append(text, `\ufffd`...), i+1
		}
	}
	appendValid(len(b))
	return append(text, '"')
}

type jsonBytes struct {
	UTF8 any    `json:"utf8"`
	B64  string `json:"b64,omitempty"`
}
