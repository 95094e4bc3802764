package xlsx

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/xuri/excelize/v2"
)

// numericCells records which cells contain numbers, because the library returns the same string for the
// number 1.125 and the text "1.125". A sheet may have too many cells to track in memory, so their positions
// are delta-encoded in a temporary file.
type numericCells struct {
	file *os.File
	out  *bufio.Writer
	in   *bufio.Reader
	at   uint64 // the position last written or read
}

func newNumericCells(dir string) (*numericCells, error) {
	file, err := os.Create(filepath.Join(dir, "numeric"))
	if err != nil {
		return nil, err
	}
	return &numericCells{file: file, out: bufio.NewWriter(file), in: bufio.NewReader(file)}, nil
}

func placeOf(row, column int) uint64 { return uint64(row)*excelize.MaxColumns + uint64(column) }

// add records a numeric cell. Cells must be added in sheet order.
func (n *numericCells) add(row, column int) error {
	place := placeOf(row, column)
	_, err := n.out.Write(binary.AppendUvarint(n.out.AvailableBuffer(), place-n.at))
	n.at = place
	return err
}

// rewind switches from writing to reading.
func (n *numericCells) rewind() error {
	if err := n.out.Flush(); err != nil {
		return err
	}
	n.at = 0
	_, err := n.file.Seek(0, io.SeekStart)
	return err
}

// has reports whether a cell was added. Cells must be queried in sheet order.
func (n *numericCells) has(row, column int) (bool, error) {
	place := placeOf(row, column)
	for n.at < place {
		distance, err := binary.ReadUvarint(n.in)
		if errors.Is(err, io.EOF) {
			n.at = placeOf(excelize.TotalRows+1, 1)
			return false, nil
		}
		if err != nil {
			return false, err
		}
		n.at += distance
	}
	return n.at == place, nil
}
