package bulk

import (
	"cmp"
	"errors"
	"strings"
	"time"
	_ "time/tzdata" // for --time_zone, since a container may lack the time zone database

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

func importFlags(f *pflag.FlagSet) {
	f.StringP("format", "F", "", "jsonl, json, csv, tsv, binary, postgres, mysql, dynamodb, mongodb, xlsx, parquet "+
		"or rdb; default: detected from the file's extension and content")
	f.String("hash_key_column", "",
		"column, JSON field or path (such as user.id) that holds the hash key; a,b joins two columns; default hash_key")
	f.String("constant_hash_key", "", "hash key of all records, for a file that has no such column")
	f.String("sort_key_column", "",
		"column that holds the sort key; default sort_key, or an empty sort key if that column is missing")
	f.StringSlice("sort_key_type", nil,
		"text, int or time for each column of the sort key; int and time are stored in a form that sorts by value")
	valueColumnFlags(f)
	f.Bool("spread", false, "store each remaining column as a separate record, with the column name as its sort key")
	f.Bool("merge", false, "set each row's fields in the stored document, which keeps its other fields and its expiry")
	f.Bool("no_overwrite", false, "skip records that already exist")
	expiryColumnFlags(f)
	sharedImportFlags(f)
	f.Int("source_database", 0, "rdb: the database to import")
}

func binsImportFlags(f *pflag.FlagSet) {
	keyColumnFlags(f)
	f.String("key_type", "", "string or int; default: the type in the JSON input, or string for CSV")
	f.String("set", "", "set in which to store all records")
	f.String("set_column", "", "column that holds each record's set name")
	f.StringSlice("text_columns", nil, "csv: columns to import as strings even if their cells look like numbers")
	decimalFlags(f)
	expiryColumnFlags(f)
	sharedImportFlags(f)
}

func orderedImportFlags(f *pflag.FlagSet) {
	keyColumnFlags(f)
	valueColumnFlags(f)
	timeFlags(f)
	sharedImportFlags(f)
}

// keyColumnFlags adds the format and key flags for models whose records have a single key. --hash_key_column,
// from the records model, is accepted as an alias of --key_column.
func keyColumnFlags(f *pflag.FlagSet) {
	f.StringP("format", "F", "", "jsonl, json, csv, tsv, postgres, mysql, dynamodb, mongodb, xlsx or parquet; "+
		"default: detected from the file's extension and content")
	f.String("key_column", "", "column, JSON field or path (such as user.id) that holds the key; default key")
	f.String("hash_key_column", "", "same as --key_column")
	f.Lookup("hash_key_column").Hidden = true
}

func valueColumnFlags(f *pflag.FlagSet) {
	f.String("value_column", "", "column that holds the value; default value")
	f.Bool("document", false, "store the whole row as a JSON object in the value")
	f.StringSlice("types", nil,
		"with --document: COLUMN=TYPE with text, number, bool, time, list or json, or text for all; default: inferred")
	decimalFlags(f)
	f.Bool("generate_keys", false, "generate a unique key for each row, for files without a key column")
}

func decimalFlags(f *pflag.FlagSet) {
	f.Bool("decimal_comma", false, "read 1,250 as a fraction and 1.200 as a whole number; default: decided by the column")
	f.Bool("decimal_point", false, "read 1.200 as a fraction and 1,250 as a whole number; default: decided by the column")
}

func expiryColumnFlags(f *pflag.FlagSet) {
	f.String("expires_column", "",
		"column that holds the expiry time; default expires, or none if other column flags are given")
	f.String("expires_after", "", "duration to add to the time in --expires_column, such as 30d")
	f.String("ttl_column", "", "column that holds the TTL; default ttl_seconds, or none if other column flags are given")
	f.String("ttl", "", "TTL for records that have no expiry in the file, such as 3600, 12h, 7d or never")
	f.Bool("no_ttl", false, "ignore the expiry times in the file")
	timeFlags(f)
}

func timeFlags(f *pflag.FlagSet) {
	f.String("time_zone", "", "time zone for times that do not specify one, such as Europe/Berlin or Local; default UTC")
	f.String("date_order", "", "dmy or mdy, for dates such as 01/02/2031")
	f.Int("century_start", 0, "earliest year that a two-digit year can mean: with 1950, 50 is 1950 and 49 is 2049")
}

func sharedImportFlags(f *pflag.FlagSet) {
	f.StringSlice("ignore_columns", nil, "columns to skip")
	f.StringSlice("column_names", nil, "column names for a file that has no header")
	f.Bool("header", false, "treat the first row as a header even if it looks like data; --column_names then replaces it")
	f.Int("header_line", 0, "line number of the header, starting at 1; earlier lines are skipped; default: detected")
	f.String("null", "",
		"treat unquoted cells with this text as null and omit them, such as NULL, or '' for PostgreSQL's CSV")
	f.StringArray("also_null", nil, "additional text to treat as null, like --null; repeatable")
	f.Bool("skip_empty", false, "omit empty cells and empty strings")
	f.Bool("allow_short_rows", false, "csv: accept rows with missing trailing cells, and treat those cells as empty")
	f.String("sheet", "", "xlsx: the sheet to import; default: the first")
	f.String("delimiter", "", "csv: cell delimiter, such as ';' or tab; default: detected")
	f.String("encoding", "",
		"character encoding, such as windows-1251 or shift_jis, or raw for no conversion; default: UTF-8")
	f.Bool("no_escapes", false, "csv: keep backslashes even under the header hash_key,sort_key,value,expires")
	f.Bool("escapes", false, "csv: decode escapes such as \\n, \\xHH and hex: in all cells")
	f.Bool("dry_run", false, "check the file and show how its first records would be stored")
	cli.StrictFlags(f)
	f.IntP("max_batch_count", "b", usualBatchSize, "records per batch")
	f.Float64("rate", 0, "maximum records per second; 0 = no limit")
	f.String("rejects", "", "file for records that cannot be parsed or that the table rejects; default: FILE.rejects")
	f.Int64("max_errors", 0, "stop after this many rejected records; 0 = no limit")
	f.String("resume", "", "resume from the progress file that an interrupted run reported")
}

// readOptions builds the options for reading the input from the command's flags. Flags that the command does
// not define are treated as unset.
func readOptions(c *cli.Run, model setting.Model) (o transfer.Options, err error) {
	o = transfer.Options{
		Model: model, Encoding: c.FlagText("encoding"), Header: c.FlagOn("header"), SkipEmpty: c.FlagOn("skip_empty"), Sheet: c.FlagText("sheet"),
		Literal: c.FlagOn("no_escapes"), Escapes: c.FlagOn("escapes"),
		HashKey: cmp.Or(c.FlagText("key_column"), c.FlagText("hash_key_column")), SortKey: c.FlagText("sort_key_column"), Value: c.FlagText("value_column"),
		Spread: c.FlagOn("spread"), Document: c.FlagOn("document"),
		ExpiresColumn: c.FlagText("expires_column"), TTLColumn: c.FlagText("ttl_column"), DateOrder: c.FlagText("date_order"),
		Set: c.FlagText("set"), SetColumn: c.FlagText("set_column"), KeyType: c.FlagText("key_type"), DecimalComma: c.FlagOn("decimal_comma"),
		ShortRows: c.FlagOn("allow_short_rows"), DecimalPoint: c.FlagOn("decimal_point"), NoTTL: c.FlagOn("no_ttl"),
		Merge: c.FlagOn("merge"), NoOverwrite: c.FlagOn("no_overwrite"),
	}
	constantKey, err := c.ConfiningKey("constant_hash_key")
	if err != nil {
		return o, err
	}
	o.ConstantKey = string(constantKey)
	o.SortKeyTypes, _ = c.Flags.GetStringSlice("sort_key_type") // nil if the command does not define the flag
	o.Ignore, _ = c.Flags.GetStringSlice("ignore_columns")      // pflag has already validated the flag
	o.Text, _ = c.Flags.GetStringSlice("text_columns")          // nil if the command does not define the flag
	if o.ColumnNames, _ = c.Flags.GetStringSlice("column_names"); c.Flags.Changed("column_names") && len(o.ColumnNames) == 0 {
		return o, cli.Usagef("--column_names is empty: give it a value or omit it")
	}
	if c.Flags.Changed("ignore_columns") && len(o.Ignore) == 0 {
		return o, cli.Usagef("--ignore_columns is empty: give it a value or omit it")
	}
	if o.Types, err = readTypes(c, &o); err != nil {
		return o, cli.Usagef(err.Error())
	}
	if c.Flags.Changed("null") {
		o.Null = new(c.FlagText("null"))
	}
	if c.Flags.Changed("source_database") {
		o.Database = new(c.FlagInt("source_database"))
	}
	if err := c.RefuseEmpty("sheet"); err != nil {
		return o, err
	}
	o.AlsoNull, o.HeaderLine = c.FlagList("also_null"), int64(c.FlagInt("header_line"))
	if c.Flags.Changed("header_line") && o.HeaderLine == 0 {
		return o, cli.Usagef("--header_line starts at 1; for a file without a header, use --column_names")
	}
	delimiter := c.FlagText("delimiter")
	if len(delimiter) > 1 {
		delimiter, o.Padded = strings.CutSuffix(delimiter, " ")
	}
	if o.Delimiter, err = transfer.ParseDelimiter(delimiter); err != nil {
		return o, cli.Usagef(err.Error())
	}
	if o.TTL, err = durationFlag(c, "ttl"); err != nil {
		return o, err
	}
	if o.ExpiresAfter, err = durationFlag(c, "expires_after"); err != nil {
		return o, err
	}
	if c.Flags.Changed("expires_after") && (o.ExpiresAfter == 0 || o.ExpiresColumn == "") {
		return o, cli.Usagef("--expires_after needs a duration such as 30d, and the times of an --expires_column")
	}
	if c.FlagOn("no_ttl") && (c.Flags.Changed("ttl") || o.ExpiresColumn+o.TTLColumn != "") {
		return o, cli.Usagef("--no_ttl cannot be combined with --ttl, --ttl_column or --expires_column")
	}
	o.CenturyStart = c.FlagInt("century_start")
	if c.Flags.Changed("century_start") && (o.CenturyStart < 1000 || o.CenturyStart > 9900) {
		return o, cli.Usagef("--century_start takes a year from 1000 to 9900, such as 1950")
	}
	if zone := c.FlagText("time_zone"); zone != "" {
		if o.Zone, err = time.LoadLocation(zone); err != nil {
			return o, cli.Usagef("--time_zone " + cli.Quoted(zone) + " is unknown; give a name such as Europe/Berlin, UTC or Local")
		}
	}
	return o, nil
}

// durationFlag parses a flag in the format of a TTL. It returns 0 if the flag is not given.
func durationFlag(c *cli.Run, name string) (time.Duration, error) {
	text := c.FlagText(name)
	if err := cli.CheckTTL("--"+name, text); err != nil || !c.Flags.Changed(name) {
		return 0, err
	}
	d, err := transfer.ParseTTL(text)
	if err != nil || strings.HasPrefix(text, "-") {
		return 0, cli.Usagef("--" + name + " is " + cli.Quoted(text) +
			"; give a number of seconds, or a duration such as 90m, 12h, 7d or 4w")
	}
	return d, nil
}

func readTypes(c *cli.Run, o *transfer.Options) (none transfer.Types, _ error) {
	items, _ := c.Flags.GetStringSlice("types") // nil if the command does not define the flag
	switch {
	case len(items) == 0 && c.Flags.Changed("types"):
		return none, errors.New("--types is empty: give it a value or omit it")
	case len(items) > 0 && !o.Document:
		return none, errors.New("--types applies only to the fields of documents; add --document")
	case (o.DecimalComma || o.DecimalPoint) && !o.Document && o.Model != setting.ModelBins:
		return none, errors.New("--decimal_comma and --decimal_point apply only to the fields of documents; add --document")
	}
	return transfer.ParseTypes(items)
}

// inputFormat returns the format given by --format, or "" if the format should be detected from the file. An
// explicit JSON format also sets o.Plain, so that DynamoDB and MongoDB type wrappers are imported unchanged.
func inputFormat(c *cli.Run, o *transfer.Options) (transfer.Format, error) {
	if !c.Flags.Changed("format") {
		return "", nil
	}
	f, err := transfer.ParseInputFormat(c.FlagText("format"))
	if err != nil {
		return "", cli.Usagef("--format: " + err.Error())
	}
	o.Plain = f == transfer.JSONL
	return f, nil
}
