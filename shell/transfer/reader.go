package transfer

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// Reader reads records from a file. The caller may keep the records. After a *Malformed error, the next call
// continues with the following record. Next returns io.EOF at the end of the file, and any other error is
// fatal. A Reader that uses temporary files also implements io.Closer.
type Reader interface {
	Next() (Record, error)
	// Line returns the line on which the last record read starts. For a binary file it returns the record's
	// number.
	Line() int64
	// Warnings reports what has been omitted, changed or guessed so far. A warning without a code is a remark
	// for the summary.
	Warnings() []warn.Warning
}

// Options controls how a file is read. The zero value reads the files that export writes for the records
// model. Error messages refer to each option by its command-line flag.
type Options struct {
	Model setting.Model
	// TTLOffset is added to the local clock when a TTL is converted to an expiry time.
	TTLOffset time.Duration
	// FileName is used to detect the format if none is given.
	FileName string
	// Encoding is the text encoding, in the form that textfile.NewReader accepts.
	Encoding string
	// Delimiter is the CSV cell separator. If it is 0, the separator is detected.
	Delimiter byte
	// Padded removes the spaces around cells if the header has such spaces. This is always done when the
	// delimiter is detected.
	Padded bool
	// Escapes decodes backslash escapes in any CSV file, and Literal does not even under the header that implies them.
	Literal, Escapes bool
	// ColumnNames gives the column names for a file without a header. Header means that the file has a header,
	// even if it looks like data. If both are set, ColumnNames replaces the file's header.
	ColumnNames []string
	Header      bool
	// HeaderLine is the line number of the header, counted from 1, or 0 to detect it. A non-zero value implies
	// Header.
	HeaderLine int64
	// Null, if not nil, is the text of an unquoted cell that represents NULL.
	Null *string
	// AlsoNull lists additional strings that represent NULL.
	AlsoNull []string
	// SkipEmpty omits empty cells and empty strings.
	SkipEmpty bool
	// ShortRows accepts CSV rows with missing trailing cells, and treats those cells as empty.
	ShortRows bool
	// Plain disables the conversion of DynamoDB and MongoDB type wrappers in JSON.
	Plain bool
	// Sheet is the name of the workbook sheet to read. If it is empty, the first visible sheet is read.
	Sheet string
	// Database selects the database to read from an RDB file. If it is nil, database 0 is read and the other
	// databases are reported as rejects.
	Database *int
	// ItemTimes is shared by all the files of one import. If it is nil, the file is treated on its own.
	ItemTimes *ItemTimes
	// Sheets, if not nil, keeps the rows of a workbook that a Survey has read, for later readers of that file.
	Sheets *SheetCache

	// The names of the columns, or JSON members, that make up a record. An empty name selects the name that
	// export uses. HashKey also names the key column for the other data models.
	HashKey, SortKey, Value string
	// KeyChosen is true if HashKey was chosen by the import rather than by the user. HashKey is then not used
	// to identify the header.
	KeyChosen bool
	// Spread creates one record for each non-key column, with the column's name as the sort key and the cell as
	// the value.
	Spread bool
	// Document stores the whole row as the value, in the form of a JSON object.
	Document bool
	// Types specifies the types of a document's fields. Inferred holds those that a Survey has found.
	Types    Types
	Inferred Inferred
	// Survey, if not nil, observes the rows.
	Survey *Survey
	// SortKeyTypes says for each column of the sort key how it is stored: as "text", "int" or "time".
	SortKeyTypes []string
	// KeyPrefix, if not empty, generates each row's hash key from this prefix and the row's number.
	KeyPrefix string
	// ConstantKey, if not empty, is the hash key of all records.
	ConstantKey string
	// Merge and NoOverwrite say that the caller merges each record into a stored one, or keeps the stored one.
	Merge, NoOverwrite bool
	// Ignore lists the columns to omit.
	Ignore []string

	// ExpiresColumn and TTLColumn name the columns that contain an expiry time and a time to live. TTL applies
	// to records that have neither.
	ExpiresColumn, TTLColumn string
	TTL                      time.Duration
	// ExpiresAfter is added to the times in ExpiresColumn.
	ExpiresAfter time.Duration
	// NoTTL is true if the caller discards expiry times.
	NoTTL bool
	// Zone is the time zone for times that do not specify one. nil means UTC.
	Zone *time.Location
	// DateOrder is "dmy" or "mdy", for dates such as 01/02/2031.
	DateOrder string
	// CenturyStart is the first year of the 100-year range in which two-digit years are interpreted. If it is
	// 0, two-digit years are rejected.
	CenturyStart int

	// For the bins model, Set is the set of all imported records, and SetColumn names the column that contains
	// each record's set.
	Set, SetColumn string
	// KeyType is the type of the keys, "string" or "int". If it is empty, JSON keys keep their JSON type and
	// CSV keys are strings.
	KeyType string
	// Text lists the CSV columns whose cells are stored as strings even if they look like numbers.
	Text []string
	// DecimalComma and DecimalPoint give the decimal separator of the columns that do not show theirs.
	DecimalComma, DecimalPoint bool
}

// UsualKey returns the name of the column in which export writes the key for the data model.
func (o *Options) UsualKey() string {
	if o.Model == setting.ModelRecords {
		return "hash_key"
	}
	return "key"
}

// decimalFlag returns the decimal separator that a flag gives, or 0.
func (o *Options) decimalFlag() byte {
	switch {
	case o.DecimalComma:
		return ','
	case o.DecimalPoint:
		return '.'
	}
	return 0
}

// named reports whether the options specify how columns are mapped to records. If they do, the column names that
// the export command writes have no special meaning.
func (o *Options) named() bool {
	return o.Spread || o.Document || o.HashKey+o.SortKey+o.Value != "" || !o.hasKeyColumn()
}

// hasKeyColumn reports whether the hash keys come from the file.
func (o *Options) hasKeyColumn() bool { return o.KeyPrefix+o.ConstantKey == "" }

// Replaces reports whether a record replaces a stored record with the same key.
func (o *Options) Replaces() bool { return !o.Merge && !o.NoOverwrite }

func (o *Options) check() error {
	switch {
	case o.Spread && (o.SortKey+o.Value != "" || o.Document):
		return errors.New("--spread stores every other column as a sort key and value; leave out --sort_key_column, " +
			"--value_column and --document")
	case o.Document && o.Value != "":
		return errors.New("--document stores the whole row as the value; leave out --value_column")
	case o.KeyPrefix != "" && o.HashKey != "":
		return errors.New("--generate_keys cannot be combined with a flag that names the key column")
	case o.ConstantKey != "" && o.HashKey+o.KeyPrefix != "":
		return errors.New("--constant_hash_key cannot be combined with --hash_key_column or --generate_keys")
	case o.Merge && o.NoOverwrite:
		return errors.New("--merge and --no_overwrite cannot be combined")
	case o.Merge && o.Spread:
		return errors.New("--merge needs --document; --spread already keeps the other records of each hash key")
	case o.Literal && o.Escapes:
		return errors.New("--escapes and --no_escapes cannot be combined")
	case o.DecimalComma && o.DecimalPoint:
		return errors.New("--decimal_comma and --decimal_point cannot be combined")
	case o.Set != "" && o.SetColumn != "":
		return errors.New("--set and --set_column cannot be combined")
	case o.KeyType != "" && o.KeyType != "string" && o.KeyType != "int":
		return fmt.Errorf("--key_type is %q; give string or int", o.KeyType)
	case o.DateOrder != "" && o.DateOrder != "dmy" && o.DateOrder != "mdy":
		return fmt.Errorf("--date_order is %q; give dmy or mdy", o.DateOrder)
	}
	return o.checkSortKeyTypes()
}

// refuseMapping returns an error unless the options leave records as they are. kind describes a file without columns.
func (o *Options) refuseMapping(kind string) error {
	changesExpiry := o.ExpiresColumn+o.TTLColumn != "" || o.TTL != 0
	if o.Model != setting.ModelRecords || o.named() || changesExpiry || len(o.Ignore) > 0 || o.SkipEmpty {
		return fmt.Errorf("%s can only be imported into a table with the records model, without column flags or --ttl",
			kind)
	}
	return nil
}

// refuseCellFlags returns an error if the options include a flag that applies only to CSV files and workbooks.
// The argument describes the file's actual format for the error message.
func (o *Options) refuseCellFlags(kind string) error {
	if len(o.ColumnNames) > 0 || o.Null != nil {
		return fmt.Errorf("--column_names and --null are for CSV and workbooks, and this file is %s", kind)
	}
	if o.HeaderLine > 0 || len(o.AlsoNull) > 0 {
		return fmt.Errorf("--header_line and --also_null are for CSV and workbooks, and this file is %s", kind)
	}
	return nil
}

// NewReader returns a Reader for r, which must be at the start of the file. If f is empty, the format is
// detected from the file's content and name.
func NewReader(f Format, r io.Reader, o Options) (Reader, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	in, err := textfile.Unpack(r)
	if err != nil {
		return nil, err
	}
	if f == Binary || f == "" && isBinary(in, o.FileName) {
		if err := o.refuseMapping("a binary export"); err != nil {
			return nil, err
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
				return nil, errors.New("the file is empty; use --format csv to allow an empty file")
			}
			return nil, err
		}
		t.rows = newJSONRows(text, t.mapper)
		return t, nil
	}
	t.rows, err = newCSVRows(text, t.mapper)
	return t, err
}

// jsonStart is the prefix of every file that the export command writes as JSON. A file with this prefix is read
// as JSON regardless of its extension, because earlier releases wrote JSON for every extension except the
// lower-case .csv, .bin and .arion.
const jsonStart = `{"`

func isBinary(in *bufio.Reader, name string) bool {
	return textfile.HasPrefix(in, binaryMagic) || FormatOf(name) == Binary && !textfile.HasPrefix(in, jsonStart)
}

// detectFormat chooses between CSV and JSON, based on the file extension and the first line.
func detectFormat(text *textfile.Reader, o *Options) Format {
	first, err := text.Piece()
	for err == nil && !first.More && (len(bytes.TrimSpace(first.Text)) == 0 || textfile.IsFence(first.Text)) {
		first, err = text.Piece()
	}
	if err != nil { // the next read will return the error again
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

// rows is a parser that returns the rows of a file, such as CSV or JSON.
type rows interface {
	// next returns the next row, which is valid until the following call. Its errors are the same as those of
	// Reader.Next.
	next() (*row, error)
}

// textReader converts the rows of a file to records.
type textReader struct {
	*mapper
	text    *textfile.Reader // nil for binary formats
	rows    rows
	line    int64
	pending []Record // records of the last row read
	taken   int
	mapped  int64 // number of rows converted
	parsed  bool  // at least one row has been parsed, so its columns are known
}

func (t *textReader) Next() (Record, error) {
	for t.taken == len(t.pending) {
		if err := t.fill(); err != nil {
			if t.mapped == 0 && errors.As(err, new(wrapperError)) { // the whole file is mistaken, not one row
				err = errors.New(err.Error())
			}
			return Record{}, err
		}
	}
	t.taken++
	return t.pending[t.taken-1], nil
}

// fill reads the next row and converts it to records. If any cell is malformed, the row yields no records.
func (t *textReader) fill() error {
	t.pending, t.taken = t.pending[:0], 0
	r, err := t.rows.next()
	if bad, ok := errors.AsType[*Malformed](err); ok && errors.Is(bad, errSuperseded) {
		t.warnings.skip(bad.Line, remark("skipped, because %v", errSuperseded))
		return nil
	}
	if err != nil {
		return err
	}
	t.line = r.line
	if t.Survey != nil {
		t.noteColumns(r)
	}
	if t.pending, err = t.records(t.pending, r); err == nil {
		t.mapped++
		return nil
	}
	if t.pending = nil; errors.Is(err, errAllSkipped) {
		t.warnings.skip(r.line, remark("skipped, because all its values are NULL or empty"))
		return nil
	}
	return malformed(r.line, r.text, err)
}

// noteColumns marks each column named by a flag as seen if the row contains it. This is done before mapping,
// which may fail before it reaches the column.
func (t *textReader) noteColumns(r *row) {
	if !t.parsed {
		t.parsed, t.Survey.options = true, t.Options
		t.Survey.named = append(t.Survey.named, t.given...)
	}
	for _, w := range t.given {
		w.seen = w.seen || r.find(w.folded) != nil || (!w.topLevel && r.atPath(w.name) != nil)
	}
}

func (t *textReader) Line() int64 { return t.line }

func (t *textReader) Warnings() []warn.Warning { return t.warnings.List() }

// checkEncoding returns a fatal error for text that is not valid in the file's encoding.
func checkEncoding(in *textfile.Reader, text textfile.Piece) error {
	if err := in.Check(text.Text); err != nil {
		return fmt.Errorf("line %d: %w; name the file's encoding with --encoding, such as windows-1252, windows-1250 "+
			"or utf-16le, or keep the bytes with --encoding raw", text.Line, err)
	}
	return nil
}
