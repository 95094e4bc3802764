package cells

import (
	"encoding/base64"
	"fmt"
	"slices"
)

// Header decodes the rows of an export.
type Header struct {
	// Names are the column names, without the apostrophes that Defuse has added.
	Names []string
	// List is the index of Base64Column, which holds no data. It is -1 for an export with backslash escapes.
	List int
	// Whole is true if the file has exactly the columns of an export of whole records.
	Whole bool

	csv    bool
	places map[string]int
}

// Recognise returns the Header for a file with the given column names, or nil if export does not write that header.
// csv is false for a workbook or a Parquet file.
func Recognise(names []string, csv bool) *Header {
	if csv && HasEscapes(names) {
		return &Header{Names: names, List: -1, Whole: true}
	}
	h := &Header{Names: slices.Clone(names), List: -1, csv: csv, places: map[string]int{}}
	for i, name := range names {
		if csv {
			h.Names[i] = Restore(name)
		}
		if IsBase64Column(name) {
			h.List = i
		}
		h.places[h.Names[i]] = i
	}
	if h.List < 0 {
		return nil
	}
	records := RecordColumnsWith(slices.Contains(names, PermanentColumn), slices.Contains(names, HashExpiresColumn))
	own := names[:h.List]
	h.Whole = h.List == len(names)-1 && (slices.Equal(own, records) || slices.Equal(own, OrderedColumns))
	return h
}

// Listed returns the indexes of the columns that a Base64Column cell names, in ascending order. It ignores columns
// that have been removed from the file.
func (h *Header) Listed(list string) (columns []int) {
	for _, name := range splitList(list) {
		if i, exists := h.places[name]; exists && i != h.List {
			columns = append(columns, i)
		}
	}
	slices.Sort(columns)
	return slices.Compact(columns)
}

// Decode replaces each cell of a row, given without CSV's quotes, by the bytes that were exported. It does not modify
// the memory of the cells. It returns the indexes of the cells that were explicitly encoded as bytes. Such a cell is
// not missing even if it is empty, as the hash key of a record without keys is.
func (h *Header) Decode(row [][]byte) (encoded []int, err error) {
	row = row[:min(len(row), len(h.Names))]
	for i, cell := range row {
		switch {
		case h.List < 0:
			if hasForm(cell) {
				encoded = append(encoded, i)
			}
			if row[i], err = Unescape(cell); err != nil {
				return nil, fmt.Errorf("%s: %w", h.Names[i], err)
			}
		case h.csv && slices.Contains(cell, '\''):
			row[i] = []byte(Restore(string(cell)))
		}
	}
	if h.List < 0 || h.List >= len(row) {
		return encoded, nil
	}
	encoded = slices.DeleteFunc(h.Listed(string(row[h.List])), func(i int) bool { return i >= len(row) })
	for _, i := range encoded {
		if row[i], err = base64.StdEncoding.AppendDecode(nil, row[i]); err != nil {
			return nil, fmt.Errorf("%s: %s lists the cell, but it is not valid base64", h.Names[i], h.Names[h.List])
		}
	}
	return encoded, nil
}
