package warn

// Warnings about the header, rows and columns of an imported file.
var (
	AboveHeader = stopping("above-header",
		"skipped, because it is above the header; --header_line %d suppresses this warning").
		formerly("skipped, because it is above the header; --header_line %d ends this warning")
	AboveLaterHeader = stopping("above-header",
		"skipped, because it is above the header; --header uses the first line as the header").
		formerly("skipped, because it is above the header; --header takes the first line for the header")
	AboveGuessedHeader = stopping("above-header",
		"skipped, because it is above the header; --header_line selects another line").
		formerly("skipped, because it is above the header; --header_line names another line")
	PossibleKeyHeader = stopping("possible-header",
		"the row is stored as data; if it is the header, add %s %s").
		formerly("the row is stored as data; if it is the header, give %s %s")
	PossibleHeader = stopping("possible-header",
		"the row is read as data; if it is the header, add --header_line %d").
		formerly("the row is read as data; if it is the header, give --header_line %d")
	SingleColumn = stopping("single-column",
		"the file is read as the single column %s; --header suppresses this warning").
		formerly("the file is read as the single column %s; --header ends this warning")
	SpacesTrimmed = stopping("spaces-trimmed",
		"the header has a space after each delimiter, so these spaces are not stored; --delimiter keeps them").
		formerly("the header has a space after each delimiter, so spaces there are not stored; --delimiter keeps them")
	SecondHeader = stopping("second-header",
		"the row looks like a header, but is stored as data under the header in line %d; remove the preamble, or "+
			"import each table separately").
		formerly("the row looks like a header, but is stored as data under the header in line %d; remove a preamble, or " +
			"import each table on its own")
	HeaderSkipped = stopping("header-skipped",
		"skipped, because it is a header")
	PossibleTitle = stopping("possible-title",
		"the row has a single value and may be a title, but is stored as data; --header skips it")
	DataAsHeader = stopping("data-as-header",
		"line %d is used as the header, although it looks like data; for a file without a header, --column_names "+
			"a,b,c names the columns, and --header confirms the header").
		formerly("line %d is taken for the header, although it looks like data; for a file without a header, " +
			"--column_names a,b,c names the columns, and --header confirms it")
	RepeatedHeader = stopping("repeated-header",
		"skipped, because it repeats the header")
	ShortHeader = stopping("short-header",
		"the rows have one more cell than the header; --header --column_names a,b,c names all columns in order").
		formerly("the rows have one cell more than the header; --header --column_names a,b,c names all columns in their " +
			"order")
	RowNames = stopping("row-names",
		"the first column is treated as row names, because the rows have one more cell than the header; --header "+
			"--column_names a,b,c names all columns in order").
		formerly("the first column is taken for row names, because the rows have one cell more than the header; --header " +
			"--column_names a,b,c names all columns in their order")
	ExtraEmptyCells = stopping("extra-empty-cells",
		"the row has more cells than the header; the extra cells are empty and are skipped").
		formerly("the row has more cells than the header; they are empty and are skipped")
	ShortRowMultiline = stopping("short-row-multiline",
		"a short row spans several lines; check whether a stray quote has joined rows").
		formerly("a short row spans several lines; check that no stray quote has joined rows")
	ShortRowSingleCell = stopping("short-row-single-cell",
		"a short row has a single cell, and is read as data; check that it is not a comment").
		formerly("a short row has a single cell, and is read as data; check that it is no remark")
	TruncatedFile = stopping("truncated-file",
		"the file ends in a short row without a line break; check that it was not truncated").
		formerly("the file ends in a short row without a line break; check that it was not cut off")
	RowsInCell = stopping("rows-in-cell",
		"a quoted cell spans lines that look like rows, and they are stored in that cell; write a quote that "+
			`begins a cell as """ and end the cell with "`).
		formerly("a quoted cell spans lines that look like rows, and they are stored as that one cell; write a quote that " +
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
		"column %d has no name, and is stored as %q; --ignore_columns %[2]s omits it").
		formerly("column %d has no name, and is stored as %q; --ignore_columns %[2]s leaves it out")
	ColumnNotImported = stopping("column-not-imported",
		"the column %.60q is not imported")
	TotalRow = stopping("total-row",
		"the row looks like a total, but is stored like any other row").
		formerly("the row looks like a total, and is stored like the others")
	ColumnNotFound = stopping("column-not-found",
		"no row has the column %q that %s names").
		formerly("no row has the column %q of %s")
	EncodingGuessed = stopping("encoding-guessed",
		"line %d is not UTF-8, so the file was read as Windows-1252; --encoding selects another encoding, and "+
			"--encoding raw keeps the bytes").
		formerly("line %d is not UTF-8, so the file was read as Windows-1252; --encoding names another encoding, or raw to" +
			" keep the bytes")
	MoreWarnings = stopping("more-warnings",
		"further warnings are not shown")
)

// Advice that follows these warnings.
var (
	IgnoreColumn = Template{
		format: "--ignore_columns omits it without this warning",
		former: "--ignore_columns leaves it out without this warning",
	}
)

// Warnings about the keys and values in an imported file.
var (
	KeyWhitespace = stopping("key-whitespace",
		"a key begins or ends with whitespace, which is stored as part of the key").
		formerly("a key begins or ends with a blank, and is stored with it")
	NoExpiryZone = stopping("no-time-zone",
		"the expiry time has no time zone and is treated as UTC; --time_zone selects another zone").
		formerly("the expiry time names no zone and is taken as UTC; --time_zone names another")
	KeyEscaped = stopping("key-escaped",
		`in the joined key, each : and \ in the column %.60q is escaped with a \`).
		formerly(`in the joined key, each : and \ of the column %.60q gets a \ before it`)
	EmptyKeys = stopping("empty-keys",
		"both keys are empty, and the record is stored under empty keys")
	NullField = stopping("null-field",
		"a field is null and is not stored")
	DigestMismatch = stopping("digest-mismatch",
		"the digest does not match the set and key, so the record is stored under the set and key").
		formerly("the digest is not that of the set and key, so the record is stored under the set and key")
	EscapesKept = stopping("escapes-kept",
		"a backslash, hex: or b64: is stored literally, because export did not write this file; --escapes decodes"+
			" them").
		formerly("a backslash, hex: or b64: is stored as it stands, because export did not write this file; --escapes " +
			"decodes them")
	EscapesDecoded = stopping("escapes-decoded",
		`an escape such as \n, \xHH or hex: was decoded; --no_escapes stores the cells literally`).
		formerly(`an escape such as \n, \xHH or hex: was decoded; --no_escapes stores the cells as they stand`)
	ExportEscapesKept = stopping("escapes-kept",
		"a backslash is stored literally; if export wrote it, --escapes decodes it").
		formerly("a backslash is stored as it stands; if export wrote it, --escapes decodes it")
	PostgresEscapesKept = stopping("escapes-kept",
		`a backslash is stored literally; --format postgres decodes the escapes of COPY, such as \n, \\ and \N`).
		formerly(`a backslash is stored as it stands; --format postgres decodes the escapes of COPY, such as \n, \\ and \N`)
	NullAsText = stopping("null-as-text",
		"NULL is stored as text; --null NULL omits it").
		formerly("NULL is stored as text; --null NULL leaves it out")
	EscapedNullAsText = stopping("null-as-text",
		`\N is stored as text; --format postgres or mysql reads it as NULL and decodes the other escapes, and `+
			`--null '\N' only omits it`).
		formerly(`\N is stored as text; --format postgres or mysql reads it as NULL and decodes the other escapes, and ` +
			`--null '\N' only leaves it out`)
	NumberAsString = stopping("number-as-string",
		"%q in the column %.60q is stored as a string; numbers must not have thousands separators, and "+
			"--decimal_comma reads 12,5").
		formerly("%q in the column %.60q is stored as a string; numbers have no thousands separators, and --decimal_comma " +
			"reads 12,5")
	MixedTypes = stopping("mixed-types",
		"the column %.60q has both numbers and strings; --text_columns stores all its values as strings").
		formerly("the column %.60q has both numbers and strings; --text_columns stores all as strings")
	NumberRounded = stopping("number-rounded",
		"a number in the bin %.60q has more digits than a float can represent, and is rounded; write it as a "+
			"string to keep all digits").
		formerly("a number in the bin %.60q has more digits than a float holds, and is rounded; write it as a string to " +
			"keep them")
	CodesAsDecimals = stopping("codes-as-decimals",
		"the comma in the column %.60q is read as a decimal comma, but may separate codes; %s keeps them")
	AmbiguousPoint = stopping("ambiguous-point",
		"the point in the column %.60q is read as a decimal point; %s changes that").
		formerly("the point in the column %.60q is read as a decimal point; with %s it is not")
	AmbiguousComma = stopping("ambiguous-comma",
		"the comma in the column %.60q is read as a thousands separator; --decimal_comma changes that").
		formerly("the comma in the column %.60q is read as a thousands separator; with --decimal_comma it is not")
	LeadingZeros = stopping("leading-zeros",
		"a number in the column %.60q loses its leading zeros; the type text keeps them")
	InvalidTime = stopping("invalid-time",
		"%q in the column %.60q is not a valid time, and is stored as null").
		formerly("%q in the column %.60q is no time, and is stored as null")
	NoTimeZone = stopping("no-time-zone",
		"the time in the column %.60q has no time zone and is treated as UTC; --time_zone selects another zone").
		formerly("the time in the column %.60q names no zone and is taken as UTC; --time_zone names another")
	AmbiguousUnixTime = stopping("ambiguous-unix-time",
		"the number in the column %.60q is read as Unix seconds, although it could be a date with an hour; write "+
			"such a time as 2031-03-25 14:00")
	TimeOutOfRange = stopping("time-out-of-range",
		"the time in the column %.60q is after the year 9999 in UTC, and is stored as the end of that year")
	UnitDropped = stopping("unit-dropped",
		"the numbers in the column %.60q are stored without their %s").
		formerly("the numbers of the column %.60q are stored without their %s")
	LongTTLInColumn = stopping("long-ttl",
		"a time to live is longer than 31 years; if the column has Unix times, pass it to --expires_column").
		formerly("a time to live is longer than 31 years; if the column has Unix times, give it to --expires_column")
	DatesAsText = stopping("dates-as-text",
		"the column %.60q is stored as text, which does not sort by time: %s").
		formerly("the column %.60q stays text, which does not sort by time: %s")
	ColumnAsText = stopping("column-as-text",
		"the column %.60q is stored as text, because %s").
		formerly("the column %.60q stays text, because %s")
	QuotedNumbers = stopping("quoted-numbers",
		"the column %.60q has numbers in quotes, which queries cannot compare or add: %s")
	SomeNumbersAsText = stopping("numbers-as-text",
		"the column %.60q is stored as text, so queries cannot add its numbers: %s")
	NumbersAsText = stopping("numbers-as-text",
		"numbers such as those in the column %.60q are stored as text, so queries cannot compare or add them; "+
			"--types auto stores numbers, and --types text suppresses this warning").
		formerly("numbers such as those in the column %.60q are stored as text, so queries cannot compare or add them; " +
			"--types auto stores numbers, and --types text ends this warning")
	ColumnsConvertible = stopping("columns-convertible",
		"%d of these columns can be converted together")
)

// Advice that follows these warnings.
var (
	KeepText = Template{
		format: "--types text suppresses this warning",
		former: "--types text ends this warning",
	}
	KeepCodes = Template{
		format: "it seems to contain codes, which %s keeps; if they are amounts, use the type number",
		former: "it seems to hold codes, which %s keeps; if they are amounts, give the type number",
	}
)

// Warnings about files from other systems: pandas, Parquet, spreadsheets, DynamoDB, MongoDB, Oxia and Redis.
var (
	WholeDataFrame = stopping("whole-data-frame",
		"the file is a single JSON object that looks like a whole data frame, but is read as one row; write it "+
			`with orient="records"`)
	PandasIndexStored = stopping("pandas-index-stored",
		"the unnamed pandas index is stored as %q; --ignore_columns %[1]s omits it").
		formerly("the unnamed index of pandas is stored as %q; --ignore_columns %[1]s leaves it out")
	PandasIndexSkipped = stopping("pandas-index-skipped",
		"the pandas index has no name and is not imported; to keep it, write the file with index=True").
		formerly("the index of pandas has no name and is not imported; to keep it, write the file with index=True")
	PandasIndexMismatch = stopping("pandas-index-skipped",
		"the pandas index %.60q does not match the file's rows, and is not imported; write the file with "+
			"index=True").
		formerly("the index %.60q of pandas describes other rows than the file has, and is not imported; write the file " +
			"with index=True")
	UnknownType = stopping("unknown-type",
		"the column %.60q has an unsupported type (%.60s), and is read as the numbers or bytes that encode it; "+
			"convert it to text first, or omit it with --ignore_columns").
		formerly("the column %.60q has a type that is not understood (%.60s), and is read as the numbers or bytes that " +
			"encode it; convert it to text first, or leave it out with --ignore_columns")
	NonFiniteNumber = stopping("non-finite-number",
		"the column %.60q has NaN or an infinity, which JSON cannot represent, so it is read as text; replace it "+
			"with null first if it stands for a missing value").
		formerly("the column %.60q has NaN or an infinity, which JSON lacks and which is read as text; replace it with " +
			"null first if it stands for a missing value")
	ColumnFromFolder = stopping("column-from-folder",
		"the column %.60q is taken from the folder name, as a string; --ignore_columns omits it").
		formerly("the column %.60q is taken from the name of the folder, as a string; --ignore_columns leaves it out")
	ErrorCell = stopping("error-cell",
		"an error such as #N/A is stored as text; --null '#N/A' omits it").
		formerly("an error such as #N/A is stored as text; --null '#N/A' leaves it out")
	UncomputedFormula = stopping("uncomputed-formula",
		"a formula has no saved result and is treated as empty; open and save the workbook in a spreadsheet").
		formerly("a formula has no saved result and counts as empty; open and save the workbook in a spreadsheet")
	UnknownCellType = stopping("unknown-type",
		"the type %.20q is not supported, so the content is read as a number or as text").
		formerly("the type %.20q is not understood, so the content is read as a number or as text")
	MergedCells = stopping("merged-cells",
		"only the first of the merged cells has the value").
		formerly("of merged cells only the first has the value")
	UnknownNumberFormat = stopping("unknown-number-format",
		"the number format %d is not supported, so its cells are stored as plain numbers").
		formerly("the number format %d is not understood, so its cells are stored as plain numbers")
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
			"export at a time, the oldest first").
		formerly("beyond %d items, the last change that is read remains, and not the newest; import one export at a time, " +
			"the oldest first")
	SupersededChange = stopping("superseded-change",
		"skipped, because the import has a newer change of the item")
	AttributesNotRemoved = stopping("attributes-not-removed",
		"an incremental export does not remove deleted attributes, because --spread stores each attribute as a "+
			"separate record").
		formerly("an incremental export removes no attribute that an item has lost, because --spread has made a record of " +
			"each")
	NumericSortKey = stopping("numeric-sort-key",
		"the sort key is a number and is stored as text, which sorts 10 before 9")
	PossibleTTLAttribute = stopping("possible-ttl-attribute",
		"%q does not make the records expire; if it is the TTL attribute, pass it to --expires_column").
		formerly("%q does not make the records expire; if it is the TTL attribute, give it to --expires_column")
	ExtendedJSON = stopping("extended-json",
		`MongoDB's types, such as {"$oid":…}, are stored unchanged; --format mongodb converts them to plain JSON`).
		formerly(`MongoDB's types, such as {"$oid":…}, are stored as they stand; --format mongodb makes them plain JSON`)
	DynamoDBExpiry = stopping("expiry-differs",
		"DynamoDB expires an item only if an attribute with exactly that name has a Unix time at most five years "+
			"in the past; this record expires in Arion, or is skipped as expired").
		formerly("DynamoDB expires an item only by an attribute of exactly that name, with a number of seconds at most " +
			"five years ago; this one expires here, or is left out as expired")
	MongoDBExpiry = stopping("expiry-differs",
		"MongoDB expires a document only if a field with exactly that name has a $date; this record expires in "+
			"Arion, or is skipped as expired").
		formerly("MongoDB expires a document only by a $date in a field of exactly that name; this one expires here, or is" +
			" left out as expired")
	MetadataNotImported = stopping("metadata-not-imported",
		"versions, write times and owners are not imported").
		formerly("versions, times of writing and owners are not imported")
	OtherKeyTypes = stopping("other-key-types",
		"skipped %s of other types: %s").
		formerly("left %s of other types: %s")
	OtherDatabases = stopping("other-databases",
		"skipped %s in other databases: %s").
		formerly("left %s of other databases: %s")
)

// Warnings about an import as a whole.
var (
	LongTTL = stopping("long-ttl",
		"--ttl %s is treated as a duration of more than 31 years, not as a Unix time").
		formerly("--ttl %s is taken as a duration of more than 31 years, and not as a Unix time")
	DeprecatedFlag = stopping("deprecated-flag",
		"--literal is deprecated; use --no_escapes").
		formerly("--literal is deprecated; say --no_escapes")
	DuplicateKey = stopping("duplicate-key",
		"an earlier record also has %s, and is replaced; this affects at least %s in total").
		formerly("an earlier record also has %s, and is replaced; in all, that happened to at least %s")
	HeaderUnchecked = stopping("header-unchecked",
		"the header could not be compared with the table's documents: %s")
	SnapshotMerges = stopping("table-not-empty",
		"the table is not empty, and existing keys keep the fields that are not in the snapshot; copy_redis "+
			"replaces whole keys").
		formerly("the table is not empty, and a key keeps the fields that the snapshot lacks; copy_redis replaces whole " +
			"keys")
	TableNotEmpty = stopping("table-not-empty",
		"the table is not empty, and each row replaces any record whose key is its %s; --generate_keys adds the "+
			"rows instead, and %s confirms the key")
	GeneratedKeys = stopping("generated-keys",
		"the keys are generated, because %s; --hash_key_column selects the key columns, and --generate_keys "+
			"suppresses this warning").
		formerly("the keys are generated, because %s; --hash_key_column names the columns of a key, and --generate_keys " +
			"ends this warning")
	ImperfectKey = stopping("imperfect-key",
		"%s, but that column is still used as the key, because the table already has records with those keys").
		formerly("%s, but that column stays the key, because the table has records under its values")
	RejectedRows = stopping("rejected-rows",
		"rows would be rejected; the first of %d is in %s")
)
