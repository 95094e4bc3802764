package transfer

import (
	"bufio"
	"encoding/gob"
	"errors"
	"io"

	"github.com/arionkv/arion/shell/warn"
)

// SheetCache keeps the rows of the workbooks of one import, because parsing their XML takes much longer than everything
// else. Only one of its sheets may be open at a time. The zero value is ready to use, and must be closed.
type SheetCache struct {
	spool  Spool
	sheets map[string]cachedSheet // by file name; only those that were read to their end
}

// Close removes the temporary file.
func (c *SheetCache) Close() error { return c.spool.Close() }

// find returns the sheet of a file, or nil if c is nil or does not have the sheet.
func (c *SheetCache) find(file string) Sheet {
	if c == nil {
		return nil
	}
	s, found := c.sheets[file]
	if !found {
		return nil
	}
	s.rows = io.NewSectionReader(&c.spool, s.from, s.to-s.from)
	s.decoder = gob.NewDecoder(bufio.NewReaderSize(s.rows, 64<<10))
	return &s
}

// record returns a sheet that adds its rows to c.
func (c *SheetCache) record(file string, sheet Sheet) Sheet {
	if c.sheets == nil {
		c.sheets = map[string]cachedSheet{}
	}
	return &recordingSheet{Sheet: sheet, cache: c, file: file, from: c.spool.size, encoder: gob.NewEncoder(&c.spool)}
}

type recordingSheet struct {
	Sheet
	cache   *SheetCache
	file    string
	from    int64        // offset of the first row in the spool
	encoder *gob.Encoder // nil if the rows cannot be kept, so that the next pass parses the sheet again
}

func (s *recordingSheet) Next() (SheetRow, error) {
	next, err := s.Sheet.Next()
	switch {
	case s.encoder == nil:
	case errors.Is(err, io.EOF):
		whole := cachedSheet{from: s.from, to: s.cache.spool.size, warnings: s.Warnings()}
		whole.name, whole.isDefault = s.Name()
		s.cache.sheets[s.file] = whole
	case err != nil || s.cache.spool.size > maxSpooled || s.encoder.Encode(&next) != nil:
		s.encoder = nil
	}
	return next, err
}

// cachedSheet reads the rows that a recordingSheet has kept.
type cachedSheet struct {
	name      string
	isDefault bool
	warnings  []warn.Warning
	from, to  int64 // offsets in the spool
	rows      *io.SectionReader
	decoder   *gob.Decoder
}

func (s *cachedSheet) Next() (next SheetRow, err error) {
	err = s.decoder.Decode(&next)
	return next, err
}

func (s *cachedSheet) Part() float64 {
	at, _ := s.rows.Seek(0, io.SeekCurrent) // cannot fail
	return float64(at) / float64(max(1, s.rows.Size()))
}

func (s *cachedSheet) Name() (name string, isDefault bool) { return s.name, s.isDefault }

func (s *cachedSheet) Warnings() []warn.Warning { return s.warnings }

func (s *cachedSheet) Close() error { return nil }
