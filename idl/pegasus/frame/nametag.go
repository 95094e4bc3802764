package frame

import "hash/crc32"

// A request addresses its table by an ID, which stays with the table when the table's name is given to
// another. Arion's client therefore adds a tag derived from the name that it intends to use. It sends no tag
// to Apache Pegasus, and earlier Arion servers ignore the tag.
const (
	nameTagAt    = 20  // the offset in a version 0 header; it reuses the body's CRC field, which no peer checks
	nameTagField = 101 // the field ID in request_meta
)

// TagOf returns the Header.NameTag for a table name. The tag is never 0.
func TagOf(table string) uint32 { return max(crc32.ChecksumIEEE([]byte(table)), 1) }
