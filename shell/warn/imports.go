package warn

// Refusals of an import.
var (
	AmbiguousEscapes = DefineRefusal("ambiguous-escapes",
		"Cells seem to have backslash escapes, or a database's marker for NULL, but the file is read as plain CSV.")
	AmbiguousExpiry = DefineRefusal("ambiguous-expiry",
		"A column seems to hold expiry times but is not used, or the source database would have ignored its value.")
	AmbiguousHeader = DefineRefusal("ambiguous-header",
		"The header looks like data, or another line could be the header.")
	AmbiguousNumber = DefineRefusal("ambiguous-number",
		"The cells of a column do not show how to read a number such as 1.200, or a date such as 04/02/2035.")
	ColumnNotFound = DefineRefusal("column-not-found",
		"A flag names a field that no row has.")
	DuplicateKey = DefineRefusal("duplicate-key",
		"Different rows have the same key. If accepted, the last row is kept.")
	ExportOrder = DefineRefusal("export-order",
		"DynamoDB's exports cannot be applied in the order of their changes.")
	GuessedKey = DefineRefusal("guessed-key",
		"No flag names the key, and the column `id` is empty in some rows, or would replace different records.")
	InfiniteNumber = DefineRefusal("infinite-number",
		"A column of numbers has an infinity, which JSON cannot represent. If accepted, it is stored as a string.")
	ShortRows = DefineRefusal("short-rows",
		"Many rows have fewer cells than the header. If accepted, those rows are rejected.")
	SortKeyOrder = DefineRefusal("sort-key-order",
		"The sort keys would not sort by their values, among themselves or beside the stored ones.")
	TableFormat = DefineRefusal("table-format",
		"The files belong to a Delta Lake, Iceberg or Hudi table, and may contain deleted or outdated rows.")
	TypeConflict = DefineRefusal("type-conflict",
		"A column's inferred type, or the case of its name, differs from that in the table's documents.")
	WholeDataFrame = DefineRefusal("whole-data-frame",
		"The file is one JSON object that holds a whole data frame.")
)

// Warnings of an import.
var (
	DoubtfulRow = Define("doubtful-row",
		"A row is stored as it is written, but looks like a total, several rows, or a key with stray spaces.")
	RejectedRows = Define("rejected-rows",
		"Rows cannot be read or stored, and go to the rejects file.")
	TableNotEmpty = Define("table-not-empty",
		"A Redis snapshot is imported into a table that keeps the keys which the snapshot lacks.")
	ValueChanged = Define("value-changed",
		"A value does not fit its type exactly, and loses digits or leading zeros, or becomes null.")
)
