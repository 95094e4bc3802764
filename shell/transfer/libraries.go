package transfer

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"

	"github.com/arionkv/arion/internal/textfile"
)

// Workbooks and Parquet files are decoded by large libraries, in the packages xlsx and parquet below this one.
// The program registers them, so that nothing else that links the shell has to compile them.

// source is a file that a library has opened.
type source interface {
	io.Closer
	// Part is the fraction of its rows that has been read.
	Part() float64
	// Warnings says what has been left out, changed or not understood.
	Warnings() []string
}

// Sheet is a sheet of a workbook. Its errors are final, and io.EOF is its regular end.
type Sheet interface {
	source
	// Name returns its name, and whether it is the sheet that is read when none is named.
	Name() (name string, isDefault bool)
	// Next returns the next row, which the caller may keep.
	Next() (SheetRow, error)
}

// SheetRow is a row of a sheet. Empty cells at its end may be missing.
type SheetRow struct {
	Number int64 // counted from 1
	Cells  []string
	// Numeric says for each cell whether the sheet holds it as a number, and its text is a number of JSON.
	Numeric []bool
}

// TypedRows are the rows of a file whose columns have types.
type TypedRows interface {
	source
	// Next returns the fields of the next row, which are valid until the next call. After a *Malformed error
	// it goes on with the following row. io.EOF is the regular end, and any other error is final.
	Next() ([]Field, error)
}

// Field is a value of a row.
type Field struct {
	Name string
	JSON []byte
	// Binary says that JSON is a string that holds bytes in base64.
	Binary bool
	// RangeIndex marks the index of pandas, which the file describes but does not store.
	RangeIndex bool
	// UnnamedIndex marks an index of pandas to which fastparquet has given a name.
	UnnamedIndex bool
}

// Libraries open the files that this package cannot decode. The file stays open until the result is closed.
type Libraries struct {
	// Workbook opens the sheet of that name, or the first visible one if the name is empty.
	Workbook func(file *io.SectionReader, sheet string) (Sheet, error)
	// Parquet does not read the columns for which ignored returns true.
	Parquet func(file *io.SectionReader, ignored func(column string) bool) (TypedRows, error)
	// NewWorkbook and NewParquet begin a file.
	NewWorkbook, NewParquet func(out io.Writer, columns []Column) (RowWriter, error)
}

var libraries Libraries

// Register makes workbooks and Parquet files readable and writable. It must be called before any file is opened.
func Register(l Libraries) { libraries = l }

// maxSpooled bounds the temporary copy of a workbook or Parquet file that is compressed or comes from a pipe.
// Both formats have their index at the end.
const maxSpooled = 1 << 30

const (
	zipMagic     = "PK\x03\x04"
	parquetMagic = "PAR1\x15"
)

// openByContent returns a reader if the first bytes of in are those of a format other than text, and nil if they
// are not. in is the content of the input r.
func openByContent(f Format, r io.Reader, in *bufio.Reader, o Options) (Reader, error) {
	var found Format
	switch {
	case textfile.HasPrefix(in, zipMagic) && libraries.Workbook != nil:
		found = XLSX
	case textfile.HasPrefix(in, parquetMagic) && libraries.Parquet != nil:
		found = Parquet
	case textfile.HasPrefix(in, "REDIS00"), textfile.HasPrefix(in, "VALKEY0"):
		found = RDB
	case textfile.HasPrefix(in, "PARE"):
		if head, _ := in.Peek(8); len(head) == 8 && head[7] == 0 { // the length of an encrypted module
			return nil, errors.New("the Parquet file is encrypted; write it again without encryption")
		}
	default:
		if err := refuseOtherFormats(in, o.FileName); err != nil {
			return nil, err
		}
	}
	switch {
	case o.Sheet != "" && found != XLSX:
		return nil, errors.New("--sheet applies only to workbooks, and this file is not one")
	case o.Database != nil && found != RDB:
		return nil, errors.New("--source_database applies only to RDB files, and this file is not one")
	case f != "" && f != found && found != "":
		return nil, fmt.Errorf("--format is %s, but the file is %s", f, found)
	case found == "" && (f == XLSX || f == Parquet || f == RDB):
		return nil, fmt.Errorf("the file does not start with the signature of the %s format", f)
	case found == "":
		return nil, nil
	case found == RDB:
		return newRDBReader(in, &o)
	}
	return openWithLibrary(found, r, in, o)
}

// libraryReader makes records of the rows that a library delivers.
type libraryReader struct {
	textReader
	source  source
	spooled *os.File // nil if the input is read in place
	// formerLimit is the memory limit of the process before the file was opened.
	formerLimit int64
}

// libraryMemory is the soft memory limit of the process while a library reads a file. Its buffers can take half of
// the 256 MB that an import may use, and the garbage collector would let the heap grow to twice their size.
const libraryMemory = 176 << 20

func openWithLibrary(f Format, r io.Reader, in *bufio.Reader, o Options) (_ Reader, err error) {
	l := &libraryReader{textReader: textReader{mapper: newMapper(o, f)}, formerLimit: debug.SetMemoryLimit(-1)}
	debug.SetMemoryLimit(min(l.formerLimit, libraryMemory))
	defer func() {
		if err != nil {
			_ = l.Close() // err says more
		}
	}()
	file, err := l.randomAccess(r, in)
	if err != nil {
		return nil, err
	}
	if f == Parquet {
		rows, err := libraries.Parquet(file, func(name string) bool { return l.ignores(newColumn(name)) })
		if err != nil {
			return nil, err
		}
		l.source, l.rows = rows, &fieldRows{source: rows, m: l.mapper, folders: folderFields(o.FileName)}
		return l, o.refuseCellFlags("Parquet")
	}
	sheet, err := libraries.Workbook(file, o.Sheet)
	if err != nil {
		return nil, err
	}
	l.source = sheet
	l.addSheetToPrefix(sheet)
	l.rows, err = newSheetRows(sheet, l.mapper)
	return l, err
}

// randomAccess returns the input itself if it is an uncompressed file, and else a temporary copy of its content.
func (l *libraryReader) randomAccess(r io.Reader, in *bufio.Reader) (_ *io.SectionReader, err error) {
	if file, ok := r.(*os.File); ok {
		head := make([]byte, len(zipMagic))
		info, statErr := file.Stat()
		if _, err := file.ReadAt(head, 0); err == nil && statErr == nil && info.Mode().IsRegular() && textfile.HasPrefix(in, string(head)) {
			return io.NewSectionReader(file, 0, info.Size()), nil
		}
	}
	if l.spooled, err = os.CreateTemp("", "arion-import-*"); err != nil {
		return nil, err
	}
	size, err := io.Copy(l.spooled, io.LimitReader(in, maxSpooled+1))
	if err == nil && size > maxSpooled {
		err = fmt.Errorf("it is larger than the limit of %d MiB for a pipe or a compressed file; unpack it into a file", maxSpooled>>20)
	}
	return io.NewSectionReader(l.spooled, 0, size), err
}

// Part is the fraction of the rows that has been read. The file is not read in order, so its offset does not tell.
func (l *libraryReader) Part() float64 { return l.source.Part() }

func (l *libraryReader) Warnings() []string {
	return slices.Concat(l.source.Warnings(), l.textReader.Warnings())
}

// Close removes the temporary files and the memory limit.
func (l *libraryReader) Close() (err error) {
	debug.SetMemoryLimit(l.formerLimit)
	if l.source != nil {
		err = l.source.Close()
	}
	if l.spooled != nil {
		err = errors.Join(err, l.spooled.Close(), os.Remove(l.spooled.Name()))
	}
	return err
}

// fieldRows presents typed rows as JSON objects.
type fieldRows struct {
	source  TypedRows
	m       *mapper
	columns []*column
	folders []Field // see folderFields
	row     row
}

func (r *fieldRows) atEnd() error { return nil }

func (r *fieldRows) next() (*row, error) {
	fields, err := r.source.Next()
	r.row = row{line: r.row.line + 1, text: r.row.text[:0], cells: r.row.cells[:0], json: true}
	if err != nil {
		return nil, err
	}
	if len(r.columns) == 0 {
		r.chooseFolders(fields)
	}
	for i, f := range append(slices.Clip(fields), r.folders...) {
		if f.RangeIndex && fold(f.Name) != r.m.key.folded {
			r.m.spreadSince(countsNewestChanges)
		} else if i >= len(fields) {
			r.m.spreadSince(countsFolders)
		}
		if i == len(r.columns) {
			r.columns = append(r.columns, newColumn(f.Name))
			r.m.warnOfUnnamedIndex(r.columns[i], f.UnnamedIndex)
		}
		r.row.cells = append(r.row.cells, cell{column: r.columns[i], text: f.JSON, binary: f.Binary})
		r.row.text = append(append(append(append(r.row.text, f.Name...), '='), f.JSON...), ' ')
	}
	if r.row.line == 1 { // all rows have the same columns, so a missing one is the fault of the file
		for _, w := range r.m.needed {
			if _, err := r.row.need(w); err != nil && len(w.parts) == 0 {
				return nil, r.m.faultOf(w, err)
			}
		}
	}
	return &r.row, nil
}
