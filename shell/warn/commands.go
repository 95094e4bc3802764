package warn

// Warnings about the command line and about filters.
var (
	DashComment = stopping("comment-as-arguments",
		"the words after -- are treated as arguments, not as a comment; begin a comment with #, or omit the -- if"+
			" they are arguments").
		formerly("the words after -- are taken as arguments, not as a comment; begin a comment with #, or leave out the --" +
			" if they are arguments")
	SlashComment = stopping("comment-as-arguments",
		"the words after // are treated as arguments, not as a comment; begin a comment with #, or put the // in "+
			"quotes if they are arguments").
		formerly("the words after // are taken as arguments, not as a comment; begin a comment with #, or put the // in " +
			"quotes if they are arguments")
	BlockComment = stopping("comment-as-arguments",
		"the words after /* are treated as arguments, not as a comment; begin a comment with #, or put them in "+
			"quotes if they are arguments").
		formerly("the words after /* are taken as arguments, not as a comment; begin a comment with #, or put them in " +
			"quotes if they are arguments")
	SplitJSON = stopping("split-json",
		"the words in brackets are treated as separate arguments, not as one JSON value; put the whole value in "+
			"single quotes, or write %s for a separate argument").
		formerly("the words in brackets are taken as separate arguments, not as one JSON value; put the whole value in " +
			"single quotes, or write %s for a separate argument")
	UnclosedJSON = stopping("unclosed-json",
		"an unclosed bracket is treated as text, not as the start of a JSON value; put multi-line JSON in single "+
			"quotes, or write %s for the text").
		formerly("an open bracket is taken as text, not as the start of a JSON value; put JSON of several lines in single " +
			"quotes, or write %s for the text")
	SQLSet = stopping("sql-set",
		"set writes a record, and is not SQL's SET; remove the line or, if you do want to write this record, put "+
			"the sort key and the value in quotes")
	FlagOutranked = stopping("flag-outranked",
		"--%s has no effect when combined with --%s").
		formerly("--%s has no effect beside --%s")
	FlagRepeated = stopping("flag-repeated",
		"%s is given more than once, and only the last value is used").
		formerly("%s is given more than once, and only the last value counts")
	TableFlagOverridden = stopping("table-flag-overridden",
		"--table has no effect, because the command names %s").
		formerly("--table has no effect, since the command names %s")
	FlagAsValue = stopping("flag-as-value",
		"--%s takes %s as its value")
	ShiftedPositions = stopping("shifted-positions",
		"actions run in order, so removing an element shifts the positions after it; to use the original "+
			"positions, list the highest position first").
		formerly("actions run in order, so the positions after a removed element have moved up; to mean the original " +
			"positions, name the highest position first")
	MissingField = stopping("missing-field",
		"no sampled record has the field %s, and the condition is true for every record without it").
		formerly("no sampled record has the field %s, and its test holds wherever it is missing")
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
		"%s is treated as a string, although records have a field with that name").
		formerly("%s is taken as a text, although records have a field of that name")
	NullComparison = stopping("null-comparison",
		"%s != null also matches records that do not have the field").
		formerly("%s != null also holds for records that lack the field")
	MisspeltField = stopping("misspelt-field",
		"no sampled record has the field %s, but some have %s")
	NotATime = stopping("not-a-time",
		"times are compared as strings, and %q is not a time like the stored %q").
		formerly("times compare as texts, and %q is no time like the stored %q")
	TimeFormat = stopping("time-format",
		"times are compared as strings, and %q has a different format from the stored %q").
		formerly("times compare as texts, and %q is not spelled like the stored %q")
	TypeMismatch = stopping("type-mismatch",
		"no sampled record has a %s value in %s, and the condition is true for every other type").
		formerly("no sampled record has a %s in %s, and its test holds for every other type")
)

// Advice that follows these warnings.
var (
	UseStoredFormat = Template{
		format: "write it in the same format",
		former: "spell it in the same way",
	}
	QuoteAssignedString = Template{
		format: "put a string in single quotes; an update cannot copy a field",
		former: "put a text in single quotes; an update cannot copy a field",
	}
	QuoteComparedString = Template{
		format: "write $value[%s] for the field, or put a string in single quotes",
		former: "write $value[%s] for the field, or put a text in single quotes",
	}
	UseIsNotNull = Template{
		format: "write %s is not null to exclude them",
		former: "write %s is not null to leave them out",
	}
)
