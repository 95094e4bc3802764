package transfer

import (
	"bufio"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

var csvHeader = []string{"hash_key", "sort_key", "value", "expires"}

type csvWriter struct{ csv *csv.Writer }

func newCSVWriter(w io.Writer, resume bool) (*csvWriter, error) {
	c := &csvWriter{csv.NewWriter(bufio.NewWriterSize(w, 1<<20))} // package csv adopts the buffer, and flushes it
	if resume {
		return c, nil
	}
	return c, c.csv.Write(csvHeader)
}

func (w *csvWriter) Write(r Record) error {
	at := ""
	if !r.Expires.IsZero() {
		at = r.Expires.UTC().Format(time.RFC3339)
	}
	hashKey := field(r.HashKey)
	if len(r.HashKey)+len(r.SortKey) == 0 {
		hashKey = "hex:" // a row with two empty cells for its keys would be rejected
	}
	return w.csv.Write([]string{hashKey, field(r.SortKey), field(r.Value), at})
}

func field(b []byte) string { return render.EscapeField(b, false) }

func (w *csvWriter) Flush() error {
	w.csv.Flush()
	return w.csv.Error()
}

func (w *csvWriter) End() error { return w.Flush() }

// Columns says which columns of a csv file make up a record. Empty names are those
// that export writes.
type Columns struct {
	HashKey, SortKey, Value string
	// Spread makes a record of every other column: the column's name is the sort
	// key, the cell the value.
	Spread bool
	// Literal takes cells as they stand. Otherwise the escapes that export writes
	// are undone.
	Literal bool
}

// csvReader finds the rows itself and uses encoding/csv only to split one into cells. That lets it
// go back after a stray quote; see row. With Spread a row yields several records, which wait in
// pending.
type csvReader struct {
	lineReader
	first             int64      // line at which the last row began
	held              []textLine // read already, behind a row that was refused
	header            []string
	hash, sort, value int // positions of columns; -1 = absent
	expires, ttl      int
	spread, literal   bool
	pending           []Record
}

// textLine is a line of the file, without its end.
type textLine struct {
	number int64 // counted from 1
	text   string
}

// NewReader reads a file that begins at its beginning. Columns is for csv.
func NewReader(f Format, r io.Reader, columns Columns) (Reader, error) {
	switch f {
	case CSV:
		return newCSVReader(r, columns)
	case Binary:
		return newBinaryReader(r)
	}
	return &jsonlReader{lineReader{in: bufio.NewReaderSize(r, 1<<20)}}, nil
}

// newCSVReader reads the header and locates the columns. A column that the user has named must
// exist. Of the default ones, the sort key and the expiry may be absent.
func newCSVReader(r io.Reader, columns Columns) (*csvReader, error) {
	if columns.Spread && columns.SortKey+columns.Value != "" {
		return nil, errors.New("--spread makes sort keys and values of all other columns; leave out --sort_key_column and --value_column")
	}
	c := &csvReader{lineReader: lineReader{in: bufio.NewReaderSize(r, 1<<20)}, spread: columns.Spread, literal: columns.Literal}
	header, err := c.row()
	if err != nil {
		return nil, fmt.Errorf("csv header: %w", err)
	}
	c.header = header
	find := func(name, usual string, needed bool) (int, error) {
		needed = needed || name != ""
		name = cmp.Or(name, usual)
		i := slices.Index(header, name)
		if i < 0 && needed {
			return -1, fmt.Errorf("csv: there is no column %q among %s; --hash_key_column, --sort_key_column and --value_column name those to take", name, strings.Join(header, ", "))
		}
		return i, nil
	}
	var errs [3]error
	c.hash, errs[0] = find(columns.HashKey, csvHeader[0], true)
	c.sort, errs[1] = find(columns.SortKey, csvHeader[1], false)
	c.value, errs[2] = find(columns.Value, csvHeader[2], !columns.Spread)
	c.expires, c.ttl = slices.Index(header, csvHeader[3]), slices.Index(header, "ttl_seconds")
	return c, cmp.Or(errs[:]...)
}

func (r *csvReader) Next() (Record, error) {
	for len(r.pending) == 0 {
		cells, err := r.row()
		if err != nil {
			return Record{}, err
		}
		if err := r.records(cells); err != nil {
			return Record{}, &Malformed{Line: r.first, Text: shorten(strings.Join(cells, ",")), Cause: err}
		}
	}
	first := r.pending[0]
	r.pending = r.pending[1:]
	return first, nil
}

// row reads the cells of the next row. A quoted cell may hold line ends, so a row goes
// on while a quote is open. Where what results is no row, its first line alone is
// refused and the others are read anew: a stray quote costs one row, not all up to
// the next quote.
func (r *csvReader) row() ([]string, error) {
	first, err := r.nextLine()
	for err == nil && first.text == "" {
		first, err = r.nextLine()
	}
	if err != nil {
		return nil, err
	}
	r.first = first.number
	more, text, err := r.quoted(first.text)
	if err != nil {
		return nil, err
	}
	cells, err := r.parse(text)
	if err == nil {
		return cells, nil
	}
	r.held = append(more, r.held...)
	if len(more) > 0 {
		err = errOpenQuote
	}
	return nil, &Malformed{Line: first.number, Text: shorten(first.text), Cause: err}
}

// quoted appends lines to first while a quoted cell is open. A quote inside a cell is doubled, so a
// cell is open exactly if the number of quotes so far is odd.
func (r *csvReader) quoted(first string) (more []textLine, text string, err error) {
	open := strings.Count(first, `"`)%2 == 1
	if !open {
		return nil, first, nil
	}
	all := []string{first}
	for size := len(first); open && size < maxRow; {
		next, err := r.nextLine()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, "", err
		}
		more, all = append(more, next), append(all, next.text)
		size += len(next.text)
		open = strings.Count(next.text, `"`)%2 == 0
	}
	return more, strings.Join(all, "\n"), nil
}

// maxRow ends the search for a closing quote: the largest value, and its keys.
const maxRow = 32 << 20

var errOpenQuote = errors.New("a quote is open")

func (r *csvReader) nextLine() (textLine, error) {
	if len(r.held) > 0 {
		next := r.held[0]
		r.held = r.held[1:]
		return next, nil
	}
	text, err := r.next()
	return textLine{r.line, string(text)}, err
}

// parse splits one row into cells. Any row but the header must have as many as the header, since an
// unquoted comma would otherwise shift data into the wrong columns.
func (r *csvReader) parse(text string) ([]string, error) {
	in := csv.NewReader(strings.NewReader(text))
	cells, err := in.Read()
	var broken *csv.ParseError
	switch {
	case errors.As(err, &broken):
		return nil, broken.Err // the lines that it counts are of this row only
	case err != nil:
		return nil, err
	case r.header != nil && len(cells) != len(r.header):
		return nil, fmt.Errorf("it has %d cells, the header has %d", len(cells), len(r.header))
	}
	return cells, nil
}

// records makes records of a row, which has as many cells as the header, and puts them into pending.
func (r *csvReader) records(cells []string) (err error) {
	at := func(column int) string {
		if column < 0 {
			return ""
		}
		return cells[column]
	}
	if at(r.hash) == "" && (r.spread || at(r.sort) == "") {
		return errNoKey
	}
	var record Record
	if record.HashKey, err = r.cell(at(r.hash)); err != nil {
		return err
	}
	if record.Expires, err = expiry(at(r.expires), at(r.ttl)); err != nil {
		return err
	}
	if r.spread {
		return r.spreadOut(record, cells)
	}
	if record.SortKey, err = r.cell(at(r.sort)); err != nil {
		return err
	}
	if record.Value, err = r.cell(at(r.value)); err != nil {
		return err
	}
	r.pending = append(r.pending, record)
	return nil
}

func (r *csvReader) cell(text string) ([]byte, error) {
	if text == "" {
		return nil, nil
	}
	if r.literal {
		return []byte(text), nil
	}
	return parse.Field(text)
}

// spreadOut makes a record of each cell other than the hash key and the expiry. If one cell is
// malformed, the row yields none.
func (r *csvReader) spreadOut(record Record, cells []string) error {
	var all []Record
	for i, text := range cells {
		if i == r.hash || i == r.expires || i == r.ttl {
			continue
		}
		value, err := r.cell(text)
		if err != nil {
			return err
		}
		one := record
		one.SortKey, one.Value = []byte(r.header[i]), value
		all = append(all, one)
	}
	if len(all) == 0 {
		return errors.New("it has no other column")
	}
	r.pending = append(r.pending, all...)
	return nil
}

// expiry reads the cells expires and ttl_seconds; the first wins. A TTL below 1 is none.
func expiry(expires, ttl string) (time.Time, error) {
	if expires != "" {
		return time.Parse(time.RFC3339, expires)
	}
	seconds, err := strconv.ParseInt(cmp.Or(ttl, "0"), 10, 32)
	if err != nil || seconds <= 0 {
		return time.Time{}, err
	}
	return time.Now().Add(time.Duration(seconds) * time.Second), nil
}
