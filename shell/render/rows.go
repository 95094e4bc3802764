package render

import (
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/panics"
)

// A rowFormat writes each row as it comes.
type rowFormat struct {
	out io.Writer
	// appendRow is safe for concurrent use, and does not retain the row. first is true for the first row of the result.
	appendRow func(buf []byte, row []any, first bool) []byte
}

const (
	// rowsPerTask is the fewest rows that are worth a goroutine.
	rowsPerTask = 500
	// chunkBytes is the size at which a goroutine passes its text on. The text of a page can be many times larger than
	// its records.
	chunkBytes = 2 << 20
)

var rowBuffers = sync.Pool{New: func() any { return new([]byte) }}

// AddRows adds n rows to a result, and has written them on return unless Result.Row would retain them. It formats them
// on several cores, each of which calls newCells once. The function that it returns appends the values of row i to dst.
func AddRows(r Result, n int, newCells func() func(dst []any, i int) []any) error {
	var format rowFormat
	var count *int
	if s, ok := r.(interface{ stream() (rowFormat, *int) }); ok {
		format, count = s.stream()
	}
	if format.appendRow == nil {
		cells := newCells()
		for i := range n {
			if err := r.Row(cells(nil, i)...); err != nil {
				return err
			}
		}
		return nil
	}
	parts := make([]chan *[]byte, min(runtime.GOMAXPROCS(0), (n+rowsPerTask-1)/rowsPerTask))
	before := *count
	*count += n
	var workers panics.WaitGroup
	var failed atomic.Bool
	for p := range parts {
		parts[p] = make(chan *[]byte, 1)
		workers.Go(func() {
			defer close(parts[p])
			cells := newCells()
			var row []any
			for i, end := p*n/len(parts), (p+1)*n/len(parts); i < end && !failed.Load(); {
				buf := rowBuffers.Get().(*[]byte)
				text := (*buf)[:0]
				for ; i < end && len(text) < chunkBytes; i++ {
					row = cells(row[:0], i)
					text = format.appendRow(text, row, before+i == 0)
				}
				*buf = text
				parts[p] <- buf
			}
		})
	}
	var err error
	for _, part := range parts {
		for buf := range part {
			if err == nil {
				_, err = format.out.Write(*buf)
				failed.Store(err != nil)
			}
			rowBuffers.Put(buf)
		}
	}
	workers.Wait()
	return err
}
