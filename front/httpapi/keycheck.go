package httpapi

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// keyCheckHeader lets a client prove that the keys of its URL have arrived unchanged. A proxy that rewrites paths can
// turn a key with a slash into the key of another record, which the server could not otherwise notice.
const keyCheckHeader = "Arion-Key-Check"

// checkKeys verifies the header, if there is one. It has the CRC-32 of the URL's hash key, and after a dot the CRC-32
// of its sort key, each in eight hexadecimal digits.
func (r *request) checkKeys() error {
	given := r.http.Header.Get(keyCheckHeader)
	if given == "" {
		return nil
	}
	var sums []string
	for _, name := range []string{"hash_key", "sort_key"} {
		if r.params.has(name) {
			sums = append(sums, fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(r.params[name]))))
		}
	}
	if found := strings.Join(sums, "."); !strings.EqualFold(given, found) {
		return errInvalid.because(
			"%s is %.40q, but the checksum of the keys in the URL is %q; a proxy may have rewritten the URL",
			keyCheckHeader, given, found)
	}
	return nil
}
