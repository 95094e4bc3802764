package key

// A table with the natural order keeps all keys on level 0, with their slashes as they are,
// so that they sort by their bytes. AppendUnordered reads both forms.

// Flat reports whether an ordered key is on level 0. That is true of every key in a table with the
// natural order, and of keys without a slash in either order.
func Flat(ordered []byte) bool { return len(ordered) < levelsLen || ordered[0]|ordered[1] == 0 }

// Flatten changes an ordered key, in place, to its form in the natural order. It does not
// write to one that has this form.
func Flatten(ordered []byte) {
	if !Flat(ordered) {
		clear(ordered[:levelsLen])
		replace(ordered[levelsLen:], slash, '/')
	}
}

// FlattenRow is Flatten for the stored key of a record, and for what AppendIndex makes. It
// leaves other rows alone.
func FlattenRow(stored []byte) {
	if len(stored) < RowPrefixLen {
		return
	}
	switch rest := stored[RowPrefixLen:]; Row(stored[RowPrefixLen-1]) {
	case RowRecord:
		Flatten(rest)
	case RowIndex:
		_, secondary, _ := cutEscaped(rest)
		Flatten(secondary)
	}
}

// Is reports whether ordered is the key k, in either form.
func Is(ordered []byte, k string) bool {
	if len(ordered) != levelsLen+len(k) {
		return false
	}
	for i, b := range ordered[levelsLen:] {
		if b != k[i] && (b != slash || k[i] != '/') {
			return false
		}
	}
	return true
}
