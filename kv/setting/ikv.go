package setting

// OfStore returns the table settings that IKV clients need in order to use a table as their store. The settings
// retain changes for one day, so a reader can be offline for that long before it needs a new copy of the table.
func OfStore(primaryKey string) map[string]string {
	return map[string]string{PrimaryKey: primaryKey, KeepChanges: "86400"}
}
