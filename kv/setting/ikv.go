package setting

// OfStore returns the settings that make a table a store for IKV clients. With these settings, a reader can
// be offline for a day before it needs a new copy of the table.
func OfStore(primaryKey string) map[string]string {
	return map[string]string{PrimaryKey: primaryKey, KeepChanges: "86400"}
}
