package frame

import "hash/crc32"

// A request addresses its table by an id, which stays with the table when its name passes to
// another. Arion's client therefore adds a tag of the name that it means. It sends none to Apache
// Pegasus, and earlier servers of Arion ignore it.
const (
	nameTagAt    = 20  // in a header of version 0: the body's crc, which no peer checks
	nameTagField = 101 // in request_meta
)

// TagOf returns the Header.NameTag of a table's name. It is never 0.
func TagOf(table string) uint32 { return max(crc32.ChecksumIEEE([]byte(table)), 1) }
