// Package parquet reads the rows of a Parquet file as JSON values, and writes rows of text to a Parquet file
// (writer.go).
//
// The parquet-go library decodes the pages of each column. It allocates whatever sizes the file claims, so
// this package first validates the footer and the pages of each row group (limits.go, thrift.go), and
// supplies decompressors that stay within the validated sizes (codecs.go). Pages that are too large for
// memory are read through temporary files (spool.go). schema.go assembles nested values from the columns, and
// values.go converts each type to JSON.
package parquet

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	parquetgo "github.com/parquet-go/parquet-go"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// Limits on a row, documented in docs/reference/limits.md.
const (
	maxRowBytes  = 32 << 20 // size as JSON; allows for the largest value in base64 plus its keys
	maxRowValues = 2_000_000
)

var errRowValues = fmt.Errorf("it has more than the limit of %d values", maxRowValues)

type reader struct {
	input  *io.SectionReader
	file   *parquetgo.File
	codecs codecs
	fields []*node // the columns that are read
	group  int     // index of the next row group
	left   int64   // rows left in the current row group
	number int64   // number of the last row read

	index    *rangeIndex // nil if there is none
	warnings []warn.Warning

	row    assembly
	result []transfer.Field
}

// Open opens a Parquet file for reading. It does not read the columns for which ignored returns true.
func Open(input *io.SectionReader, ignored func(column string) bool) (_ transfer.TypedRows, err error) {
	defer recoverAsError(&err)
	schema, err := checkFooter(input)
	if err != nil {
		return nil, err
	}
	root, err := parseSchema(schema)
	if err != nil {
		return nil, err
	}
	r := &reader{input: input}
	for _, field := range root.children {
		if !ignored(field.Name) {
			r.fields = append(r.fields, field)
		}
	}
	if r.codecs, err = newCodecs(); err != nil {
		return nil, err
	}
	r.file, err = parquetgo.OpenFile(input, input.Size(),
		parquetgo.SkipPageIndex(true), parquetgo.SkipBloomFilters(true), parquetgo.FileCompressionCodecs(r.codecs...))
	if err != nil {
		return nil, corrupt(err)
	}
	applyArrowTypes(root.leaves, r.metadata(arrowSchemaKey))
	applySparkTypes(r.fields, r.metadata(sparkSchemaKey))
	r.applySparkCalendar(root.leaves)
	r.warnOfUnknownTypes()
	r.findRangeIndex(ignored)
	rows := r.file.Metadata().NumRows
	for _, group := range r.file.RowGroups() {
		rows -= max(0, group.NumRows())
	}
	if rows > 0 { // the footer has no checksum, and a row count that is too low would silently drop rows
		return nil, corrupt("the row groups contain fewer rows than the footer declares")
	}
	return r, nil
}

// metadata returns the value of a key in the footer's metadata, or "" if the key is absent.
func (r *reader) metadata(key string) string {
	value, _ := r.file.Lookup(key)
	return value
}

func (r *reader) Warnings() []warn.Warning { return slices.Concat(r.warnings, r.infinityWarnings()) }

func (r *reader) Next() ([]transfer.Field, error) {
	fields, err := r.next()
	if err != nil && !errors.Is(err, io.EOF) && !errors.As(err, new(*transfer.Malformed)) {
		return nil, fmt.Errorf("row %d: %w", r.number, err)
	}
	return fields, err
}

func (r *reader) next() (_ []transfer.Field, err error) {
	defer recoverAsError(&err)
	for r.number++; r.left <= 0; {
		if err := r.nextGroup(); err != nil {
			return nil, err
		}
	}
	r.left--
	r.row, r.result = assembly{out: r.row.out[:0], loaded: r.row.loaded}, r.result[:0]
	for _, field := range r.fields {
		from := len(r.row.out)
		if err := r.row.field(field); err != nil {
			return nil, fmt.Errorf("column %.60q: %w", field.Name, err)
		}
		value := r.row.out[from:]
		r.result = append(r.result, transfer.Field{
			Name: field.Name, JSON: value, Binary: field.binary && len(value) > 0 && value[0] == '"',
		})
	}
	if r.row.fault != nil {
		return nil, &transfer.Malformed{Line: r.number, Cause: r.row.fault}
	}
	if r.index != nil {
		r.result = append(r.result, r.index.field(r.number-1))
	}
	return r.result, nil
}

func (r *reader) Part() float64 { return float64(r.number) / float64(max(1, r.file.NumRows())) }

// nextGroup positions the columns at the start of the next row group.
func (r *reader) nextGroup() error {
	if err := r.Close(); err != nil {
		return err
	}
	if r.group == len(r.file.RowGroups()) {
		return io.EOF
	}
	group, metadata := r.file.RowGroups()[r.group], &r.file.Metadata().RowGroups[r.group]
	if r.group, r.left = r.group+1, group.NumRows(); r.left <= 0 {
		return nil
	}
	budget := pageBudget{input: r.input, codecs: r.codecs}
	budget.padded = strings.HasPrefix(r.file.Metadata().CreatedBy, "fastparquet")
	for _, field := range r.fields {
		for _, leaf := range field.leaves {
			spooled, err := budget.add(leaf, &metadata.Columns[leaf.column])
			if err != nil {
				return fmt.Errorf("column %.60q: %w", field.Name, err)
			}
			if leaf.cursor.spooled = spooled; spooled == nil {
				leaf.cursor.pages = group.ColumnChunks()[leaf.column].Pages()
			}
		}
	}
	return nil
}

// Close releases the pages of the current row group.
func (r *reader) Close() (err error) {
	for _, field := range r.fields {
		for _, leaf := range field.leaves {
			err = errors.Join(err, leaf.cursor.close())
		}
	}
	return err
}

// cursor reads the values of one column in a row group.
type cursor struct {
	spooled *spooledColumn // nil if the library reads the pages

	pages  parquetgo.Pages
	page   parquetgo.Page
	values parquetgo.ValueReader // reads the values of page; nil once they are exhausted
	buffer [16]parquetgo.Value
	ahead  []parquetgo.Value
}

// peek returns the next value without consuming it, or nil at the end of the column. The value is valid until
// the following value is requested.
func (c *cursor) peek() (_ *parquetgo.Value, err error) {
	if c.spooled != nil && len(c.ahead) == 0 {
		if c.buffer[0], err = c.spooled.advance(); errors.Is(err, io.EOF) {
			return nil, nil
		}
		c.ahead = c.buffer[:1]
		return &c.ahead[0], err
	}
	for len(c.ahead) == 0 {
		if c.values == nil {
			parquetgo.Release(c.page)
			if c.page, err = c.pages.ReadPage(); errors.Is(err, io.EOF) {
				return nil, nil
			} else if err != nil {
				return nil, corrupt(err)
			}
			c.values = c.page.Values()
		}
		n, err := c.values.ReadValues(c.buffer[:])
		if c.ahead = c.buffer[:n]; n == 0 || errors.Is(err, io.EOF) {
			c.values = nil
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, corrupt(err)
		}
	}
	return &c.ahead[0], nil
}

// need is like peek, but returns an error at the end of the column.
func (c *cursor) need() (*parquetgo.Value, error) {
	v, err := c.peek()
	if v == nil && err == nil {
		return nil, corrupt("the column has fewer values than rows")
	}
	return v, err
}

// take is like need, but also consumes the value.
func (c *cursor) take() (*parquetgo.Value, error) {
	v, err := c.need()
	if err == nil {
		c.ahead = c.ahead[1:]
	}
	return v, err
}

func (c *cursor) close() (err error) {
	if c.pages != nil {
		parquetgo.Release(c.page)
		err = c.pages.Close()
	}
	if c.spooled != nil {
		err = c.spooled.close()
	}
	*c = cursor{}
	return err
}

// corrupt returns an error for a corrupt file. It does not wrap cause, which may be io.EOF and would be
// mistaken for the normal end of the file.
func corrupt(cause any) error {
	return fmt.Errorf("the Parquet file is corrupt: %.200s", fmt.Sprint(cause))
}

// recoverAsError converts a panic in the library to an error. It must be called with defer.
func recoverAsError(err *error) {
	if cause := recover(); cause != nil {
		*err = corrupt(cause)
	}
}
