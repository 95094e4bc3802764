package fieldindex

// FieldsAt returns the index key with which a position begins, or nil if the position is malformed.
func FieldsAt(position []byte) []byte {
	stored := RecordAt(position)
	if stored == nil {
		return nil
	}
	return position[:len(position)-len(stored)-lengthLen]
}
