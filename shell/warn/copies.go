package warn

// Codes for the content of workbooks and Parquet files.
var (
	UnsupportedType = DefineRefusal("unknown-type",
		"A column of a Parquet file or a cell of a workbook has a type that would be stored as its raw encoding.")
	FormulaNotComputed = DefineRefusal("uncomputed-formula",
		"A formula in a workbook has no saved result.")
	ContentChanged = Define("content-changed",
		"Part of a workbook or Parquet file, such as an error cell or an infinity, is not stored as it is shown.")
	SheetsNotImported = Define("other-sheets",
		"A workbook has several sheets, and only the first is imported.")
)

// Codes of copies.
var (
	ExpiryChanged = Define("expiry-changed",
		"Records expire differently in the table than in their source.")
	KeysNotCopied = Define("keys-not-copied",
		"The source has keys that were not copied.")
	TargetNotEmpty = Define("target-not-empty",
		"The target of a copy had records that may not be in the source.")
)
