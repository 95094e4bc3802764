package httpapi

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// keyCheckHeader carries checksums that let the server verify that the keys in the URL arrived unchanged. A
// proxy that rewrites paths can turn a key that contains a slash into the key of a different record, and the
// server could not detect that otherwise.
const keyCheckHeader = "Arion-Key-Check"

// checkKeys verifies the Arion-Key-Check header, if present. The header contains the CRC-32 of the URL's hash
// key, a dot, and the CRC-32 of its sort key. Each checksum has eight hexadecimal digits.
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
