package warn

// Warnings about the command line and about filters.
var (
	DashComment = stopping("comment-as-arguments",
		"the words after -- are treated as arguments, not as a comment; begin a comment with #, or omit the -- if"+
			" they are arguments")
	SlashComment = stopping("comment-as-arguments",
		"the words after // are treated as arguments, not as a comment; begin a comment with #, or put the // in "+
			"quotes if they are arguments")
	BlockComment = stopping("comment-as-arguments",
		"the words after /* are treated as arguments, not as a comment; begin a comment with #, or put them in "+
			"quotes if they are arguments")
	SplitJSON = stopping("split-json",
		"the words in brackets are treated as separate arguments, not as one JSON value; put the whole value in "+
			"single quotes, or write %s for a separate argument")
	UnclosedJSON = stopping("unclosed-json",
		"an unclosed bracket is treated as text, not as the start of a JSON value; put multi-line JSON in single "+
			"quotes, or write %s for the text")
	SQLSet = stopping("sql-set",
		"set writes a record, and is not SQL's SET; remove the line or, if you do want to write this record, put "+
			"the sort key and the value in quotes")
	FlagOutranked = stopping("flag-outranked",
		"--%s has no effect when combined with --%s")
	FlagRepeated = stopping("flag-repeated",
		"%s is given more than once, and only the last value is used")
	TableFlagOverridden = stopping("table-flag-overridden",
		"--table has no effect, because the command names %s")
	FlagAsValue = stopping("flag-as-value",
		"--%s takes %s as its value")
	ShiftedPositions = stopping("shifted-positions",
		"actions run in order, so removing an element shifts the positions after it; to use the original "+
			"positions, list the highest position first")
	MissingField = stopping("missing-field",
		"no sampled record has the field %s, and the condition is true for every record without it")
	MissingDollar = stopping("missing-dollar",
		"no sampled record has the field %s")
	QualifiedField = stopping("qualified-field",
		"no sampled record has the field %s")
	FilterUnchecked = stopping("filter-unchecked",
		"the filter could not be checked against the records: %s")
	ControlEscape = stopping("control-escape",
		"%s in single quotes is a control character in an expression")
	UnexpandedVariable = stopping("unexpanded-variable",
		"the variable %s is not replaced in single quotes")
	FieldAsString = stopping("field-as-string",
		"%s is treated as a string, although records have a field with that name")
	NullComparison = stopping("null-comparison",
		"%s != null also matches records that do not have the field")
	MisspeltField = stopping("misspelt-field",
		"no sampled record has the field %s, but some have %s")
	NotATime = stopping("not-a-time",
		"times are compared as strings, and %q is not a time like the stored %q")
	TimeFormat = stopping("time-format",
		"times are compared as strings, and %q has a different format from the stored %q")
	TypeMismatch = stopping("type-mismatch",
		"no sampled record has a %s value in %s, and the condition is true for every other type")
)
