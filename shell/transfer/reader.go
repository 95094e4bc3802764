package transfer

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
)

// Reader reads records, which the caller may keep. After a *Malformed error the next call continues
// with the following record. io.EOF is the regular end, and any other error is final. A Reader that
// holds temporary files is also an io.Closer.
type Reader interface {
	Next() (Record, error)
	// Line is where the latest record begins. In a binary file it is the record's number.
	Line() int64
	// Warnings says what has been left out, changed or guessed so far.
	Warnings() []string
}

// Options say how a file is read. The zero value reads what export writes for the model records.
// Messages name an option by its flag.
type Options struct {
	Model setting.Model
	// TTLOffset is added to this machine's time when a TTL becomes an expiry time.
	TTLOffset time.Duration
	// FileName helps to find the format if none is given.
	FileName string
	// Encoding is as textfile.NewReader takes it.
	Encoding string
	// Delimiter separates the cells of CSV; 0 = detected.
	Delimiter byte
	// Padded drops the spaces around cells if the header has them, as is done when the delimiter is detected.
	Padded bool
	// Literal takes the cells of CSV as they stand, and Escapes undoes the escapes that export
	// writes. With neither, the file decides; see escapes.go.
	Literal, Escapes bool
	// ColumnNames are the names of the columns of a file without a header. Header says that the file
	// has one, even if it looks like data; ColumnNames then replace it.
	ColumnNames []string
	Header      bool
	// HeaderLine is the line of the header, counted from 1; 0 = detected. It implies Header.
	HeaderLine int64
	// StoredFields, unless nil, names the fields of the table's documents. It is called if the header is ambiguous.
	StoredFields func() []string
	// Null is the text of a cell without quotes that stands for NULL; nil = there is none.
	Null *string
	// AlsoNull has further such texts.
	AlsoNull []string
	// SkipEmpty leaves out empty cells and empty strings.
	SkipEmpty bool
	// ShortRows accepts rows of CSV that lack their last cells, which then count as empty.
	ShortRows bool
	// Plain keeps the type wrappers of DynamoDB and MongoDB in JSON as they stand.
	Plain bool
	// Sheet names the sheet of a workbook; empty = the first visible one.
	Sheet string
	// Database is the one to read of an RDB file; nil = 0, and others are rejected.
	Database *int
	// ItemTimes is shared by the files of one import; nil = this file stands alone.
	ItemTimes *ItemTimes

	// The columns, or members of JSON objects, that make up a record. Empty names are those that
	// export writes. HashKey is also the key of the other models.
	HashKey, SortKey, Value string
	// KeyChosen says that the import has chosen HashKey among the columns, so that it does not identify the header.
	KeyChosen bool
	// Spread makes a record of every other column: the column's name is the sort key, the cell the
	// value.
	Spread bool
	// Document stores the whole row as the value, in the form of a JSON object.
	Document bool
	// Types are the types of a document's fields. Survey, unless nil, sees the cells whose type is not given.
	Types  Types
	Survey *TypeSurvey
	// KeyPrefix, unless empty, makes each row's hash key of this text and the row's number.
	KeyPrefix string
	// Ignore lists columns that are left out.
	Ignore []string

	// ExpiresColumn and TTLColumn hold a time and a duration. TTL is for records that have neither.
	ExpiresColumn, TTLColumn string
	TTL                      time.Duration
	// Zone is that of times that name none; nil = UTC.
	Zone *time.Location
	// DateOrder is "dmy" or "mdy", for dates such as 01/02/2031.
	DateOrder string
	// CenturyStart is the first of the hundred years that a year of two digits can mean; 0 = such years are refused.
	CenturyStart int

	// Set is that of all records of the model bins, and SetColumn holds that of each.
	Set, SetColumn string
	// KeyType is "string" or "int"; empty = as JSON has it, and string for CSV.
	KeyType string
	// Text lists columns of CSV whose cells are strings even if they look like numbers.
	Text []string
	// DecimalComma reads 12,5 and not 12.5 as a number.
	DecimalComma bool
}

// named reports whether the user has named the columns, so that export's names have no meaning.
func (o *Options) named() bool {
	return o.Spread || o.Document || o.HashKey+o.SortKey+o.Value+o.KeyPrefix != ""
}

func (o *Options) check() error {
	switch {
	case o.Spread && (o.SortKey+o.Value != "" || o.Document):
		return errors.New("--spread stores every other column as a sort key and value; leave out --sort_key_column, " +
			"--value_column and --document")
	case o.Document && o.Value != "":
		return errors.New("--document stores the whole row as the value; leave out --value_column")
	case o.KeyPrefix != "" && o.HashKey != "":
		return errors.New("--generate_keys makes the keys; leave out the flag that names their column")
	case o.Literal && o.Escapes:
		return errors.New("--escapes and --no_escapes exclude each other")
	case o.Set != "" && o.SetColumn != "":
		return errors.New("--set and --set_column exclude each other")
	case o.KeyType != "" && o.KeyType != "string" && o.KeyType != "int":
		return fmt.Errorf("--key_type is %q; give string or int", o.KeyType)
	case o.DateOrder != "" && o.DateOrder != "dmy" && o.DateOrder != "mdy":
		return fmt.Errorf("--date_order is %q; give dmy or mdy", o.DateOrder)
	}
	return nil
}

// refuseCellFlags returns an error if a flag for the cells of CSV is given for a file of another kind.
func (o *Options) refuseCellFlags(kind string) error {
	if len(o.ColumnNames) > 0 || o.Null != nil {
		return fmt.Errorf("--column_names and --null are for CSV and workbooks, and this file is %s", kind)
	}
	if o.HeaderLine > 0 || len(o.AlsoNull) > 0 {
		return fmt.Errorf("--header_line and --also_null are for CSV and workbooks, and this file is %s", kind)
	}
	return nil
}

// NewReader reads a file from its beginning. An empty format is found from the content and the name.
func NewReader(f Format, r io.Reader, o Options) (Reader, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	in, err := textfile.Unpack(r)
	if err != nil {
		return nil, err
	}
	if f == Binary || f == "" && isBinary(in, o.FileName) {
		if o.Model != setting.ModelRecords || o.named() || o.ExpiresColumn+o.TTLColumn != "" || o.TTL != 0 || len(o.Ignore) > 0 {
			return nil, errors.New("a binary export is for tables of the model records, and takes no flags for columns and no --ttl")
		}
		return newBinaryReader(in)
	}
	if reader, err := openByContent(f, r, in, o); reader != nil || err != nil {
		return reader, err
	}
	text, err := textfile.NewReader(in, o.Encoding)
	if err != nil {
		return nil, err
	}
	if f == "" {
		f = detectFormat(text, &o)
	}
	t := &textReader{text: text, mapper: newMapper(o, f)}
	if f.isJSON() {
		if err := o.refuseCellFlags("JSON"); err != nil {
			_, readErr := text.Piece()
			if errors.Is(readErr, io.EOF) {
				return nil, errors.New("the file is empty; --format csv accepts that")
			}
			return nil, err
		}
		t.rows = newJSONRows(text, t.mapper)
		return t, nil
	}
	t.rows, err = newCSVRows(text, t.mapper)
	return t, err
}

// jsonStart begins every export in JSON. Earlier releases wrote JSON under all endings but .csv,
// .bin and .arion in lower case, so it counts for more than an ending.
const jsonStart = `{"`

func isBinary(in *bufio.Reader, name string) bool {
	return textfile.HasPrefix(in, binaryMagic) || FormatOf(name) == Binary && !textfile.HasPrefix(in, jsonStart)
}

// detectFormat tells CSV from JSON by the ending of the name and by the first line.
func detectFormat(text *textfile.Reader, o *Options) Format {
	first, err := text.Piece()
	for err == nil && !first.More && (len(bytes.TrimSpace(first.Text)) == 0 || textfile.IsFence(first.Text)) {
		first, err = text.Piece()
	}
	if err != nil { // the next read repeats it
		return JSONL
	}
	text.Unread(first)
	start := bytes.TrimSpace(first.Text)
	byEnding, known := formatsByEnding[textfile.Ending(o.FileName)]
	switch {
	case bytes.HasPrefix(start, []byte(jsonStart)):
		return JSONL
	case known && !byEnding.HasFooter():
		return byEnding
	case len(start) == 0 || start[0] == '{' || start[0] == '[' || start[0] == '/':
		return JSONL
	case o.named() || o.Delimiter != 0 || o.HeaderLine > 0 || len(o.ColumnNames) > 0, bytes.ContainsAny(start, delimiters):
		return CSV
	}
	return JSONL
}

// rows is a parser of CSV or JSON.
type rows interface {
	// next returns a row that is valid until the next call, or an error as Reader.Next does.
	next() (*row, error)
	// atEnd returns an error if the file, which has ended without any row, is not to pass for empty.
	atEnd() error
}

// textReader makes records of the rows of a file.
type textReader struct {
	*mapper
	text    *textfile.Reader // nil for a file that is no text
	rows    rows
	line    int64
	pending []Record // of the latest row
	taken   int
	mapped  int64 // rows
	any     bool  // a record or a malformed row has been returned
	parsed  bool  // the columns of a row are known
}

func (t *textReader) Next() (Record, error) {
	for t.taken == len(t.pending) {
		if err := t.fill(); err != nil {
			return Record{}, err
		}
	}
	t.taken++
	return t.pending[t.taken-1], nil
}

// fill maps the next row. If one of its cells is malformed, the row yields no record at all.
func (t *textReader) fill() error {
	t.pending, t.taken = t.pending[:0], 0
	r, err := t.rows.next()
	if errors.Is(err, io.EOF) && !t.any {
		if err := t.rows.atEnd(); err != nil {
			return err
		}
	}
	t.any = t.any || !errors.Is(err, io.EOF)
	if bad, ok := errors.AsType[*Malformed](err); ok {
		if errors.Is(bad, errSuperseded) {
			t.countedSince(countsNewestChanges)
			t.warnings.skip(bad.Line, errSuperseded.Error())
			return nil
		}
		t.noteColumnsIn(bad.Text)
	}
	if err != nil {
		return err
	}
	t.line, t.parsed = r.line, true
	t.noteColumns(r)
	if t.pending, err = t.records(t.pending, r); err == nil {
		t.mapped++
		return nil
	}
	if t.pending = nil; errors.Is(err, errAllSkipped) {
		t.warnings.skip(r.line, "skipped, because all its values are NULL or empty")
		return nil
	}
	return malformed(r.line, r.text, err)
}

// noteColumns marks the named columns that a row has, since its mapping may fail before it takes them.
func (t *textReader) noteColumns(r *row) {
	for _, w := range t.given {
		w.seen = w.seen || slices.ContainsFunc(r.cells, func(c cell) bool { return c.folded == w.folded }) || r.atPath(w.name) != nil
	}
}

// noteColumnsIn is noteColumns for a row that cannot be parsed, and may have any column that it mentions.
func (t *textReader) noteColumnsIn(text string) {
	for _, w := range t.given {
		w.seen = w.seen || strings.Contains(fold(text), w.folded)
	}
}

func (t *textReader) Line() int64 { return t.line }

func (t *textReader) Warnings() (all []string) {
	if t.text != nil && t.text.Guessed() > 0 {
		all = append(all, fmt.Sprintf("line %d is not UTF-8, so the file was read as Windows-1252; --encoding names another encoding, or raw to keep the bytes", t.text.Guessed()))
	}
	for _, n := range t.given {
		if t.parsed && !n.seen {
			all = append(all, fmt.Sprintf("no row has the column %q of %s", n.name, n.flag))
		}
	}
	return slices.Concat(all, t.warnings.list(), t.warningsOfPoints(), t.warningsOfCodes())
}

// checkEncoding returns an error for a row that is not valid in the file's encoding.
func checkEncoding(in *textfile.Reader, text []byte) error {
	if err := in.Check(text); err != nil {
		return fmt.Errorf("%w; --encoding names another encoding, or raw to keep the bytes of CSV", err)
	}
	return nil
}
