package transfer

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/shell/cells"
)

// OrderedParts holds the parts of an ordered table's record other than its key and value.
type OrderedParts struct {
	Indexes []IndexEntry
	// PartitionKey, if set, determines the record's partition instead of its key; see toolapi.Placed. It
	// is valid only for tables whose partition count equals Partitions, or for any table if Partitions is 0.
	PartitionKey string
	Partitions   int
}

// IndexEntry is a record's key in a secondary index.
type IndexEntry struct {
	Index string `json:"index"`
	Key   string `json:"key"`
}

// OrderedRecord converts a record from a scan of an ordered table to a Record.
func OrderedRecord(r toolapi.Placed[client.OrderedRecord]) Record {
	parts := &OrderedParts{}
	if r.PartitionKey != "" {
		parts.PartitionKey, parts.Partitions = r.PartitionKey, r.Partitions
	}
	for _, x := range r.Record.Indexes {
		parts.Indexes = append(parts.Indexes, IndexEntry{x.Index, x.Key})
	}
	return Record{HashKey: []byte(r.Record.Key), Value: r.Record.Value, Ordered: parts}
}

// orderedRecord converts a row to a record for a table with the ordered model.
func (m *mapper) orderedRecord(r *row) (record Record, err error) {
	var blank bool
	if record.HashKey, blank, err = m.readKey(r, m.key); err != nil {
		return record, err
	}
	switch {
	case blank || len(record.HashKey) == 0 && m.named():
		return record, missingKeyError{errors.New("it has no key")}
	case !utf8.Valid(record.HashKey):
		return record, errors.New("its key is not UTF-8")
	}
	if record.Value, err = m.valueOf(r); err != nil {
		return record, err
	}
	record.Ordered = &OrderedParts{}
	if !m.named() {
		if err := m.orderedParts(r, record.Ordered); err != nil {
			return record, err
		}
	}
	return record, m.checkUnused(r, strings.Join(cells.OrderedColumns, ", "))
}

// orderedParts reads the index and partition columns of an export into parts. It ignores the metadata columns
// that a scan prints.
func (m *mapper) orderedParts(r *row, parts *OrderedParts) error {
	for i := range r.cells {
		c := &r.cells[i]
		if c.used {
			continue
		}
		var err error
		switch c.used = true; c.folded {
		case "indexes":
			parts.Indexes, err = indexesOf(r, c)
		case "partition_key":
			var b []byte
			if !r.isNull(c) {
				b, err = r.bytes(c)
			}
			parts.PartitionKey = string(b)
		case "partitions":
			text, _ := r.word(c) // an unreadable cell is treated as empty
			if parts.Partitions, err = strconv.Atoi(cmp.Or(text, "0")); err != nil {
				err = fmt.Errorf("partitions: %q is not a whole number", text)
			}
		case "version", "modifications", "written", "identity", "ephemeral":
			m.warnings.add(0, remark("versions, write times and owners are not imported"))
		default:
			c.used = false
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func indexesOf(r *row, c *cell) (entries []IndexEntry, err error) {
	text, err := r.bytes(c)
	if err != nil || len(text) == 0 {
		return nil, err
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.DisallowUnknownFields()
	if d.Decode(&entries) != nil || d.More() {
		return nil, errors.New(`indexes: it is no list like [{"index":"state","key":"new"}]`)
	}
	return entries, nil
}
