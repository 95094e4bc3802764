package sst

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"github.com/arionkv/arion/internal/cursor"
)

// A table ends with its footer:
//
//	kind of checksum │ handles of the list of meta blocks and of the index, padded to 40 bytes │ version u32 │ magic u64
const (
	footerLen, versionAt, magicAt = 53, 41, 45

	checksumXXH3  = 4
	formatVersion = 5
	magic         = 0x88e241b785f4cff7
)

// The names of meta blocks.
const (
	propertiesBlock = "rocksdb.properties"
	filterBlock     = "partitionedfilter.rocksdb.BuiltinBloomFilter"
	rangesBlock     = "rocksdb.range_del"
	dictionaryBlock = "rocksdb.compression_dict"
)

// wantedProperties lists the table properties, with their required values, that lookups depend on.
var wantedProperties = map[string]string{
	"rocksdb.comparator":                            "leveldb.BytewiseComparator",
	"rocksdb.block.based.table.index.type":          "\x02\x00\x00\x00", // partitioned
	"rocksdb.block.based.table.whole.key.filtering": "1",
	"rocksdb.prefix.extractor.name":                 "arion.HashKey.1",
	"rocksdb.index.value.is.delta.encoded":          "\x01",
}

// maxMetaBytes is the maximum size of a block other than a data block. It is generous because RocksDB 7.8 can
// write filter partitions much larger than 4 KB.
const maxMetaBytes = 1 << 20

var errNoRoom = fmt.Errorf("%w: too many tables are open", ErrUndecided)

// Open opens a table file of the given size, and reads the metadata that every lookup needs. It may wait for
// the disk. It takes ownership of f, even if it fails.
func (c *Cache) Open(f File, size uint64) (*Table, error) {
	t, err := &Table{file: f, cache: c}, errNoRoom
	if c.hasRoom() {
		err = t.open(size)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	c.addTable(t)
	return t, nil
}

func (t *Table) open(size uint64) error {
	list, indexes, err := t.readFooter(size)
	if err != nil {
		return err
	}
	meta := map[string]handle{}
	err = t.readEntries(list, func(name, value []byte) {
		c := cursor.New(value, ErrFormat)
		meta[string(name)] = readHandle(&c)
	})
	if err != nil {
		return err
	}
	if meta[filterBlock].size == 0 || meta[dictionaryBlock].size > 0 {
		return ErrFormat
	}
	if err := t.checkProperties(meta[propertiesBlock]); err != nil {
		return err
	}
	if h, ok := meta[rangesBlock]; ok {
		if err := t.readEntries(h, t.deletedRanges.add); err != nil {
			return err
		}
		t.deletedRanges.join()
	}
	if t.filters, err = t.readDirectory(meta[filterBlock]); err == nil {
		t.indexes, err = t.readDirectory(indexes)
	}
	return err
}

func (t *Table) readFooter(size uint64) (list, indexes handle, err error) {
	if size < footerLen {
		return list, indexes, ErrFormat
	}
	footer := make([]byte, footerLen)
	if err := t.file.Read(footer, size-footerLen, false); err != nil {
		return list, indexes, err
	}
	c := cursor.New(footer[1:versionAt], ErrFormat)
	list, indexes = readHandle(&c), readHandle(&c)
	if !c.OK() || footer[0] != checksumXXH3 || binary.LittleEndian.Uint32(footer[versionAt:]) != formatVersion ||
		binary.LittleEndian.Uint64(footer[magicAt:]) != magic {
		err = ErrFormat
	}
	return list, indexes, err
}

func (t *Table) checkProperties(h handle) error {
	t.indexSuffixLen = suffixLen
	met, compression := 0, ""
	err := t.readEntries(h, func(name, value []byte) {
		if wanted, ok := wantedProperties[string(name)]; ok && wanted == string(value) {
			met++
		} else if string(name) == "rocksdb.compression" {
			compression = string(value)
		} else if string(name) == "rocksdb.index.key.is.user.key" && string(value) == "\x01" {
			t.indexSuffixLen = 0
		}
	})
	if err == nil && (met != len(wantedProperties) || compression != "LZ4" && compression != "NoCompression") {
		return ErrFormat
	}
	return err
}

// readEntries calls visit for each entry of a meta block.
func (t *Table) readEntries(h handle, visit func(key, value []byte)) error {
	content, err := new(scratch).read(t.file, h, maxMetaBytes, false)
	if err != nil {
		return err
	}
	b, err := parseBlock(content)
	var key, value []byte
	for c := cursor.New(b.entries, ErrFormat); c.Len() > 0; visit(key, value) {
		key, value = readEntry(&c, key[:0], key)
		if !c.OK() {
			return ErrFormat
		}
	}
	return err
}

func (t *Table) readDirectory(h handle) (directory, error) {
	content, err := new(scratch).read(t.file, h, maxMetaBytes, false)
	if err != nil {
		return directory{}, err
	}
	x, err := parseIndex(bytes.Clone(content), t.indexSuffixLen)
	return directory{x, make([]atomic.Pointer[partition], len(x.slots))}, err
}
