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
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/warn"
)

// Workbooks and Parquet files are decoded by large libraries, which the subpackages xlsx and parquet wrap.
// The main program registers them with Register, so that other programs that link the shell do not have to
// compile them.

// source is a file opened by one of the registered libraries.
type source interface {
	io.Closer
	// Part returns the fraction of the file's rows that has been read.
	Part() float64
	// Warnings reports data that was omitted, changed or not understood.
	Warnings() []warn.Warning
}

// Sheet reads one sheet of a workbook. Next returns io.EOF at the end of the sheet, and any other error is
// fatal.
type Sheet interface {
	source
	// Name returns the sheet's name, and whether it is the default sheet, which is read if the user names none.
	Name() (name string, isDefault bool)
	// Next returns the next row, which the caller may keep.
	Next() (SheetRow, error)
}

// SheetRow is a row of a sheet. Trailing empty cells may be omitted.
type SheetRow struct {
	Number int64 // counted from 1
	Cells  []string
	// Numeric reports for each cell whether the sheet stores it as a number. If so, its text is a valid JSON
	// number.
	Numeric []bool
}

// TypedRows reads the rows of a file with typed columns, such as a Parquet file.
type TypedRows interface {
	source
	// Next returns the fields of the next row, which are valid until the next call. After a *Malformed error,
	// reading can continue with the following row. It returns io.EOF at the end of the file, and any other
	// error is fatal.
	Next() ([]Field, error)
}

// Field is a named value in a row, encoded as JSON.
type Field struct {
	Name string
	JSON []byte
	// Binary is true if JSON is a string that contains base64-encoded bytes.
	Binary bool
}

// Libraries holds the functions that read and write the formats which this package does not implement itself.
// An input file stays open until the returned reader is closed.
type Libraries struct {
	// Workbook opens the named sheet, or the first visible sheet if the name is empty.
	Workbook func(file *io.SectionReader, sheet string) (Sheet, error)
	// Parquet opens a Parquet file. It does not read the columns for which ignored returns true.
	Parquet func(file *io.SectionReader, ignored func(column string) bool) (TypedRows, error)
	// NewWorkbook and NewParquet return a writer for a new file.
	NewWorkbook, NewParquet func(out io.Writer, columns []Column) (RowWriter, error)
}

var libraries Libraries

// Register enables reading and writing of workbooks and Parquet files. It must be called before any file is
// opened.
func Register(l Libraries) { libraries = l }

// maxSpooled is the maximum size of the temporary copy of a workbook or Parquet file that is compressed or
// comes from a pipe. The copy is needed because both formats store their index at the end.
const maxSpooled = 1 << 30

const (
	zipMagic     = "PK\x03\x04"
	parquetMagic = "PAR1\x15"
)

// openByContent detects a binary format from the first bytes of the input, and returns a reader for that format.
// It returns nil if the input appears to be text. The input is passed twice: the io.Reader is the raw file, and
// the bufio.Reader yields its decompressed content.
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
		if head, _ := in.Peek(8); len(head) == 8 && head[7] == 0 { // high byte of an encrypted module's length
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

// libraryReader converts the rows read by a library to records.
type libraryReader struct {
	textReader
	source  source
	spooled Spool // empty if the input is read in place
	// formerLimit is the process's memory limit before the file was opened.
	formerLimit int64
}

// libraryMemory is the process's soft memory limit while a third-party library reads a workbook or Parquet file.
// An import may use 256 MB, and the library's buffers can take half of that. Without a soft limit, the garbage
// collector would let the heap grow to twice the size of those buffers.
const libraryMemory = 176 << 20

func openWithLibrary(f Format, r io.Reader, in *bufio.Reader, o Options) (_ Reader, err error) {
	l := &libraryReader{textReader: textReader{mapper: newMapper(o, f)}, formerLimit: debug.SetMemoryLimit(-1)}
	debug.SetMemoryLimit(min(l.formerLimit, libraryMemory))
	defer func() {
		if err != nil {
			_ = l.Close() // the original error is more useful
		}
	}()
	if f == Parquet {
		file, err := l.randomAccess(r, in)
		if err != nil {
			return nil, err
		}
		rows, err := libraries.Parquet(file, func(name string) bool { return l.ignores(newColumn(name)) })
		if err != nil {
			return nil, err
		}
		l.source, l.rows = rows, &fieldRows{source: rows, m: l.mapper, folders: folderFields(o.FileName)}
		return l, o.refuseCellFlags("Parquet")
	}
	sheet, err := l.openSheet(r, in)
	if err != nil {
		return nil, err
	}
	l.source = sheet
	l.addSheetToPrefix(sheet)
	l.rows, err = newSheetRows(sheet, l.mapper)
	return l, err
}

func (l *libraryReader) openSheet(r io.Reader, in *bufio.Reader) (Sheet, error) {
	if sheet := l.Sheets.find(l.FileName); sheet != nil {
		return sheet, nil
	}
	file, err := l.randomAccess(r, in)
	if err != nil {
		return nil, err
	}
	sheet, err := libraries.Workbook(file, l.Sheet)
	if err != nil || l.Sheets == nil || l.Survey == nil {
		return sheet, err
	}
	return l.Sheets.record(l.FileName, sheet), nil
}

// randomAccess returns a seekable view of the input: the input itself if it is an uncompressed regular file,
// and otherwise a temporary copy of its content.
func (l *libraryReader) randomAccess(r io.Reader, in *bufio.Reader) (*io.SectionReader, error) {
	if file, ok := r.(*os.File); ok {
		head := make([]byte, len(zipMagic))
		info, statErr := file.Stat()
		if _, err := file.ReadAt(head, 0); err == nil && statErr == nil && info.Mode().IsRegular() && textfile.HasPrefix(in, string(head)) {
			return io.NewSectionReader(file, 0, info.Size()), nil
		}
	}
	size, err := io.Copy(&l.spooled, io.LimitReader(in, maxSpooled+1))
	if err == nil && size > maxSpooled {
		err = fmt.Errorf(
			"the input exceeds the limit of %d MiB for a pipe or a compressed file; save it as an uncompressed file first",
			maxSpooled>>20)
	}
	return l.spooled.Reader(), err
}

// Part returns the fraction of the rows that has been read. The file offset cannot be used for this, because
// the file is not read sequentially.
func (l *libraryReader) Part() float64 { return l.source.Part() }

func (l *libraryReader) Warnings() []warn.Warning {
	// A record's value is text in any case, so an infinity changes no type.
	isHarmless := func(w warn.Warning) bool {
		return w.Code == warn.InfiniteNumber.Name && !l.Document && l.Model != setting.ModelBins
	}
	return slices.DeleteFunc(slices.Concat(l.source.Warnings(), l.textReader.Warnings()), isHarmless)
}

// Close removes the temporary files and restores the previous memory limit.
func (l *libraryReader) Close() (err error) {
	debug.SetMemoryLimit(l.formerLimit)
	if l.source != nil {
		err = l.source.Close()
	}
	return errors.Join(err, l.spooled.Close())
}

// fieldRows presents typed rows as JSON objects.
type fieldRows struct {
	source  TypedRows
	m       *mapper
	columns []*column
	folders []Field       // see folderFields
	export  *cells.Header // nil unless export has written the file
	row     row
}

func (r *fieldRows) next() (*row, error) {
	fields, err := r.source.Next()
	r.row = row{line: r.row.line + 1, text: r.row.text[:0], cells: r.row.cells[:0], json: true}
	if err != nil {
		return nil, err
	}
	if len(r.columns) == 0 {
		r.chooseFolders(fields)
		var names []string
		for _, f := range fields {
			names = append(names, f.Name)
		}
		r.export = r.m.recogniseExport(names)
	}
	for i, f := range append(slices.Clip(fields), r.folders...) {
		if i == len(r.columns) {
			r.columns = append(r.columns, newColumn(f.Name))
		}
		r.row.cells = append(r.row.cells, cell{column: r.columns[i], text: f.JSON, binary: f.Binary})
		r.row.text = append(append(append(append(r.row.text, f.Name...), '='), f.JSON...), ' ')
	}
	if r.export != nil {
		list, _ := r.row.word(&r.row.cells[r.export.List]) // an unreadable list names no cell
		for _, i := range r.export.Listed(list) {
			r.row.cells[i].binary, r.row.cells[i].explicit = true, true
		}
		r.row.cells = slices.Delete(r.row.cells, r.export.List, r.export.List+1)
	}
	if r.row.line == 1 { // all rows have the same columns, so a missing column is an error for the whole file
		for _, w := range r.m.needed {
			if _, err := r.row.need(w); err != nil && len(w.parts) == 0 {
				return nil, r.m.faultOf(w, err)
			}
		}
	}
	return &r.row, nil
}
