package warn

// Warnings about the header, rows and columns of an imported file.
var (
	AboveHeader = stopping("above-header",
		"skipped, because it is above the header; --header_line %d suppresses this warning")
	AboveLaterHeader = stopping("above-header",
		"skipped, because it is above the header; --header uses the first line as the header")
	AboveGuessedHeader = stopping("above-header",
		"skipped, because it is above the header; --header_line selects another line")
	PossibleKeyHeader = stopping("possible-header",
		"the row is stored as data; if it is the header, add %s %s")
	PossibleHeader = stopping("possible-header",
		"the row is read as data; if it is the header, add --header_line %d")
	SingleColumn = stopping("single-column",
		"the file is read as the single column %s; --header suppresses this warning")
	SpacesTrimmed = stopping("spaces-trimmed",
		"the header has a space after each delimiter, so these spaces are not stored; --delimiter keeps them")
	SecondHeader = stopping("second-header",
		"the row looks like a header, but is stored as data under the header in line %d; remove the preamble, or "+
			"import each table separately")
	HeaderSkipped = stopping("header-skipped",
		"skipped, because it is a header")
	PossibleTitle = stopping("possible-title",
		"the row has a single value and may be a title, but is stored as data; --header skips it")
	DataAsHeader = stopping("data-as-header",
		"line %d is used as the header, although it looks like data; for a file without a header, --column_names "+
			"a,b,c names the columns, and --header confirms the header")
	RepeatedHeader = stopping("repeated-header",
		"skipped, because it repeats the header")
	ShortHeader = stopping("short-header",
		"the rows have one more cell than the header; --header --column_names a,b,c names all columns in order")
	RowNames = stopping("row-names",
		"the first column is treated as row names, because the rows have one more cell than the header; --header "+
			"--column_names a,b,c names all columns in order")
	ExtraEmptyCells = stopping("extra-empty-cells",
		"the row has more cells than the header; the extra cells are empty and are skipped")
	ShortRowMultiline = stopping("short-row-multiline",
		"a short row spans several lines; check whether a stray quote has joined rows")
	ShortRowSingleCell = stopping("short-row-single-cell",
		"a short row has a single cell, and is read as data; check that it is not a comment")
	TruncatedFile = stopping("truncated-file",
		"the file ends in a short row without a line break; check that it was not truncated")
	RowsInCell = stopping("rows-in-cell",
		"a quoted cell spans lines that look like rows, and they are stored in that cell; write a quote that "+
			`begins a cell as """ and end the cell with "`)
	EmptyRow = stopping("empty-row",
		"skipped, because it is empty; if it is the record with empty keys and an empty value, write hex: in its "+
			"first cell")
	NullRow = stopping("null-row",
		"skipped, because all its values are NULL or empty")
	CommentSkipped = stopping("comment-skipped",
		"skipped, because it is a comment")
	DuplicateColumn = stopping("duplicate-column",
		"column %d repeats the name %.60q, and is stored as %.70q")
	UnnamedColumnSkipped = stopping("unnamed-column",
		"column %d has no name and is not imported")
	UnnamedColumn = stopping("unnamed-column",
		"column %d has no name, and is stored as %q; --ignore_columns %[2]s omits it")
	ColumnNotImported = stopping("column-not-imported",
		"the column %.60q is not imported")
	TotalRow = stopping("total-row",
		"the row looks like a total, but is stored like any other row")
	ColumnNotFound = stopping("column-not-found",
		"no row has the column %q that %s names")
	EncodingGuessed = stopping("encoding-guessed",
		"line %d is not UTF-8, so the file was read as Windows-1252; --encoding selects another encoding, and "+
			"--encoding raw keeps the bytes")
	MoreWarnings = stopping("more-warnings",
		"further warnings are not shown")
)

// Warnings about the keys and values in an imported file.
var (
	KeyWhitespace = stopping("key-whitespace",
		"a key begins or ends with whitespace, which is stored as part of the key")
	NoExpiryZone = stopping("no-time-zone",
		"the expiry time has no time zone and is treated as UTC; --time_zone selects another zone")
	KeyEscaped = stopping("key-escaped",
		`in the joined key, each : and \ in the column %.60q is escaped with a \`)
	EmptyKeys = stopping("empty-keys",
		"both keys are empty, and the record is stored under empty keys")
	NullField = stopping("null-field",
		"a field is null and is not stored")
	DigestMismatch = stopping("digest-mismatch",
		"the digest does not match the set and key, so the record is stored under the set and key")
	EscapesKept = stopping("escapes-kept",
		"a backslash, hex: or b64: is stored literally, because export did not write this file; --escapes decodes"+
			" them")
	EscapesDecoded = stopping("escapes-decoded",
		`an escape such as \n, \xHH or hex: was decoded; --no_escapes stores the cells literally`)
	ExportEscapesKept = stopping("escapes-kept",
		"a backslash is stored literally; if export wrote it, --escapes decodes it")
	PostgresEscapesKept = stopping("escapes-kept",
		`a backslash is stored literally; --format postgres decodes the escapes of COPY, such as \n, \\ and \N`)
	NullAsText = stopping("null-as-text",
		"NULL is stored as text; --null NULL omits it")
	EscapedNullAsText = stopping("null-as-text",
		`\N is stored as text; --format postgres or mysql reads it as NULL and decodes the other escapes, and `+
			`--null '\N' only omits it`)
	NumberAsString = stopping("number-as-string",
		"%q in the column %.60q is stored as a string; numbers must not have thousands separators, and "+
			"--decimal_comma reads 12,5")
	MixedTypes = stopping("mixed-types",
		"the column %.60q has both numbers and strings; --text_columns stores all its values as strings")
	NumberRounded = stopping("number-rounded",
		"a number in the bin %.60q has more digits than a float can represent, and is rounded; write it as a "+
			"string to keep all digits")
	CodesAsDecimals = stopping("codes-as-decimals",
		"the comma in the column %.60q is read as a decimal comma, but may separate codes; %s keeps them")
	AmbiguousPoint = stopping("ambiguous-point",
		"the point in the column %.60q is read as a decimal point; %s changes that")
	AmbiguousComma = stopping("ambiguous-comma",
		"the comma in the column %.60q is read as a thousands separator; --decimal_comma changes that")
	LeadingZeros = stopping("leading-zeros",
		"a number in the column %.60q loses its leading zeros; the type text keeps them")
	InvalidTime = stopping("invalid-time",
		"%q in the column %.60q is not a valid time, and is stored as null")
	NoTimeZone = stopping("no-time-zone",
		"the time in the column %.60q has no time zone and is treated as UTC; --time_zone selects another zone")
	AmbiguousUnixTime = stopping("ambiguous-unix-time",
		"the number in the column %.60q is read as Unix seconds, although it could be a date with an hour; write "+
			"such a time as 2031-03-25 14:00")
	TimeOutOfRange = stopping("time-out-of-range",
		"the time in the column %.60q is after the year 9999 in UTC, and is stored as the end of that year")
	UnitDropped = stopping("unit-dropped",
		"the numbers in the column %.60q are stored without their %s")
	LongTTLInColumn = stopping("long-ttl",
		"a time to live is longer than 31 years; if the column has Unix times, pass it to --expires_column")
	DatesAsText = stopping("dates-as-text",
		"the column %.60q is stored as text, which does not sort by time: %s")
	ColumnAsText = stopping("column-as-text",
		"the column %.60q is stored as text, because %s")
	QuotedNumbers = stopping("quoted-numbers",
		"the column %.60q has numbers in quotes, which queries cannot compare or add: %s")
	SomeNumbersAsText = stopping("numbers-as-text",
		"the column %.60q is stored as text, so queries cannot add its numbers: %s")
	NumbersAsText = stopping("numbers-as-text",
		"numbers such as those in the column %.60q are stored as text, so queries cannot compare or add them; "+
			"--types auto stores numbers, and --types text suppresses this warning")
	ColumnsConvertible = stopping("columns-convertible",
		"%d of these columns can be converted together")
)

// Warnings about files from other systems: pandas, Parquet, spreadsheets, DynamoDB, MongoDB, Oxia and Redis.
var (
	WholeDataFrame = stopping("whole-data-frame",
		"the file is a single JSON object that looks like a whole data frame, but is read as one row; write it "+
			`with orient="records"`)
	PandasIndexStored = stopping("pandas-index-stored",
		"the unnamed pandas index is stored as %q; --ignore_columns %[1]s omits it")
	PandasIndexSkipped = stopping("pandas-index-skipped",
		"the pandas index has no name and is not imported; to keep it, write the file with index=True")
	PandasIndexMismatch = stopping("pandas-index-skipped",
		"the pandas index %.60q does not match the file's rows, and is not imported; write the file with "+
			"index=True")
	UnknownType = stopping("unknown-type",
		"the column %.60q has an unsupported type (%.60s), and is read as the numbers or bytes that encode it; "+
			"convert it to text first, or omit it with --ignore_columns")
	NonFiniteNumber = stopping("non-finite-number",
		"the column %.60q has NaN or an infinity, which JSON cannot represent, so it is read as text; replace it "+
			"with null first if it stands for a missing value")
	ColumnFromFolder = stopping("column-from-folder",
		"the column %.60q is taken from the folder name, as a string; --ignore_columns omits it")
	ErrorCell = stopping("error-cell",
		"an error such as #N/A is stored as text; --null '#N/A' omits it")
	UncomputedFormula = stopping("uncomputed-formula",
		"a formula has no saved result and is treated as empty; open and save the workbook in a spreadsheet")
	UnknownCellType = stopping("unknown-type",
		"the type %.20q is not supported, so the content is read as a number or as text")
	MergedCells = stopping("merged-cells",
		"only the first of the merged cells has the value")
	UnknownNumberFormat = stopping("unknown-number-format",
		"the number format %d is not supported, so its cells are stored as plain numbers")
	TextInNumberFormat = stopping("text-in-number-format",
		"the number format %#.60q shows text that is not stored with the number")
	OtherSheets = stopping("other-sheets",
		"only the sheet %q is imported; --sheet takes one of %s")
	ChangeWithoutTime = stopping("change-without-time",
		"the change has no WriteTimestampMicros, and may replace a newer one")
	ExportOrder = stopping("export-order",
		"a full export follows an incremental one, and replaces its items even if they are newer; import one "+
			"export at a time, the oldest first")
	TooManyItems = stopping("too-many-items",
		"the import has more than %d items, so the last change read is kept instead of the newest; import one "+
			"export at a time, the oldest first")
	SupersededChange = stopping("superseded-change",
		"skipped, because the import has a newer change of the item")
	AttributesNotRemoved = stopping("attributes-not-removed",
		"an incremental export does not remove deleted attributes, because --spread stores each attribute as a "+
			"separate record")
	NumericSortKey = stopping("numeric-sort-key",
		"the sort key is a number and is stored as text, which sorts 10 before 9")
	PossibleTTLAttribute = stopping("possible-ttl-attribute",
		"%q does not make the records expire; if it is the TTL attribute, pass it to --expires_column")
	ExtendedJSON = stopping("extended-json",
		`MongoDB's types, such as {"$oid":…}, are stored unchanged; --format mongodb converts them to plain JSON`)
	DynamoDBExpiry = stopping("expiry-differs",
		"DynamoDB expires an item only if an attribute with exactly that name has a Unix time at most five years "+
			"in the past; this record expires in Arion, or is skipped as expired")
	MongoDBExpiry = stopping("expiry-differs",
		"MongoDB expires a document only if a field with exactly that name has a $date; this record expires in "+
			"Arion, or is skipped as expired")
	MetadataNotImported = stopping("metadata-not-imported",
		"versions, write times and owners are not imported")
	OtherKeyTypes = stopping("other-key-types",
		"skipped %s of other types: %s")
	OtherDatabases = stopping("other-databases",
		"skipped %s in other databases: %s")
)

// Warnings about an import as a whole.
var (
	LongTTL = stopping("long-ttl",
		"--ttl %s is treated as a duration of more than 31 years, not as a Unix time")
	DuplicateKey = stopping("duplicate-key",
		"an earlier record also has %s, and is replaced; this affects at least %s in total")
	HeaderUnchecked = stopping("header-unchecked",
		"the header could not be compared with the table's documents: %s")
	SnapshotMerges = stopping("table-not-empty",
		"the table is not empty, and existing keys keep the fields that are not in the snapshot; copy_redis "+
			"replaces whole keys")
	TableNotEmpty = stopping("table-not-empty",
		"the table is not empty, and each row replaces any record whose key is its %s; --generate_keys adds the "+
			"rows instead, and %s confirms the key")
	GeneratedKeys = stopping("generated-keys",
		"the keys are generated, because %s; --hash_key_column selects the key columns, and --generate_keys "+
			"suppresses this warning")
	ImperfectKey = stopping("imperfect-key",
		"%s, but that column is still used as the key, because the table already has records with those keys")
	RejectedRows = stopping("rejected-rows",
		"rows would be rejected; the first of %d is in %s")
)

// Warnings of an import that never stop it.
var (
	EmptyFile = Define("empty-file",
		"The imported files contain no records.")
	ExpiryTooLate = Define("expiry-too-late",
		"An expiry time after the year 2152 is shortened or dropped.")
	NonstandardTimes = Define("nonstandard-times",
		"Imported times are not in the format that clients write.")
	OldRejectsRemain = Define("old-rejects-remain",
		"The rejects file of an earlier import could not be renamed.")
	RowRejected = Define("row-rejected",
		"An import rejected a row. In strict mode, `rejected-rows` stops the import first.")
	TTLLikeDate = Define("ttl-like-date",
		"A TTL looks like a date or a Unix time.")
)
