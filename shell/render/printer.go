package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/plural"
)

// Format is how results are written.
type Format string

// The formats.
const (
	Table Format = "table" // lines and aligned tables for people
	Wide  Format = "wide"  // the same with the columns that table leaves out
	JSON  Format = "json"  // one object per command, see docs/reference/shell.md
	JSONL Format = "jsonl" // one object per row
	CSV   Format = "csv"   // a header, then a line per row
	YAML  Format = "yaml"  // a list of mappings, one per row
	Plain Format = "raw"   // values alone, parted by tabs

	Vertical Format = "vertical" // all columns for people, each on a line of its own
)

// Formats lists the formats that -o can name even where it also stands for an operand. A further one would change the
// meaning of a line that has its name as the operand.
var Formats = []Format{Table, Wide, JSON, JSONL, CSV, YAML, Plain}

// FormatNames lists what ParseFormat accepts.
func FormatNames() (names []string) {
	for _, f := range Formats {
		names = append(names, string(f))
	}
	return append(names, string(Vertical))
}

// ParseFormat reads the value of -o.
func ParseFormat(text string) (Format, error) {
	names := FormatNames()
	if slices.Contains(names, text) {
		return Format(text), nil
	}
	return "", fmt.Errorf("unknown output format %q; the choices are %s", text, strings.Join(names, ", "))
}

// Printer writes the results of commands. Results go to Out; footers and
// errors go to Err, so that a pipe gets results only.
type Printer struct {
	Out, Err io.Writer
	Format   Format
	Bytes    ByteForm
	Cut      int  // longest value shown in full, in bytes; 0 = any
	Quiet    bool // no footers
	Exact    bool // sizes in bytes, without units
	Unseen   bool // nobody watches Out, so an error in JSON is also printed to Err
	// Terminal enables colours and cursor movement. It is also false on a real terminal if NO_COLOR
	// is set or TERM is "dumb"; Screen tells whether Out is a terminal at all.
	Terminal bool
	// Width of the terminal in columns. A table that does not fit is turned on its
	// side, a line per value. 0 = nothing is too wide.
	Width int
	// Screen measures the terminal, which may change its size; nil = it is none.
	Screen func() (width, height int)
	// Pager, unless nil, gets the rows for people in place of Out.
	Pager *Pager
	View  View
	// MaxSorted bounds the bytes of the rows that View.Sort holds in memory; 0 = no bound.
	MaxSorted int
}

// View picks from the rows of a table.
type View struct {
	Columns []string       // names, in the order wanted; none = all
	Without []string       // names left out
	Sort    string         // column name, with - in front from high to low
	Like    *regexp.Regexp // one of the cells must match
	Effect  *Effect        // unless nil, is told what the view has done
}

// Effect is what a View has done to the results of a command.
type Effect struct {
	Applied bool // a result had columns
	Rows    int  // that the command has given
	Hidden  int  // by View.Like
}

func (v View) empty() bool {
	return len(v.Columns) == 0 && v.Sort == "" && v.Like == nil && len(v.Without) == 0
}

// Column describes one value of each row.
type Column struct {
	Name string // snake_case, also the JSON name
	// Wide columns are left out of the format table.
	Wide bool
	// Minor columns are left out of it as far as the terminal is too narrow, the last one first.
	Minor bool
}

// Columns makes columns from names. A name that begins with + is a wide one, and one with ? a minor one.
func Columns(names ...string) []Column {
	columns := make([]Column, len(names))
	for i, name := range names {
		plain, wide := strings.CutPrefix(name, "+")
		plain, minor := strings.CutPrefix(plain, "?")
		columns[i] = Column{Name: plain, Wide: wide, Minor: minor}
	}
	return columns
}

// Shape says what a command returns.
type Shape struct {
	Verb    string
	Columns []Column
	// Line writes a row for people. Nil means an aligned table with a header.
	// Rows with a Line are printed as they come, others once all are there,
	// since column widths depend on all of them.
	Line func(p *Printer, row []any) string
	// Alone is the number of the column, from 1, that -o raw gives by itself and
	// without a line end, so that a pipe gets the very bytes. 0 = all columns.
	Alone int
}

// Summary ends a result.
type Summary struct {
	Text   string  // closing lines for people, such as OK
	Fields []Field // further members of the JSON object
	Code   string  // of an answer that is not OK and no error either, such as NOT_FOUND
	Where  Where
	Took   time.Duration
	// Local commands asked no server: they have no footer.
	Local bool
	// Uncounted omits the number of rows from the footer, for a result in which no rows are good news.
	Uncounted bool
	// Exit is the exit status of the command.
	Exit int
}

// Field is a named value beside the rows.
type Field struct {
	Name  string
	Value any
}

// Where tells which partition answered, on which server. Nothing is shown
// without a server.
type Where struct {
	Table     string
	Partition int32
	Node      string
	Index     int64 // raft index of a write, 0 when not known
}

// Failure is an error as it is shown: what happened, why, and what to do.
type Failure struct {
	What  string
	Code  string
	Cause string
	Try   string
	At    string // file and line of the script; empty elsewhere
	Exit  int
	// OtherCluster is true if a server of another cluster responded, which has the same code as an outage.
	OtherCluster bool
	// WarningCodes identifies the warnings at which strict mode has stopped.
	WarningCodes []string
}

// Result receives the rows of one command. Exactly one of Done and Fail ends it.
//
// Aligned tables and sorted views retain the values until the result ends, so the caller must not
// reuse memory that it has passed to Row.
type Result interface {
	// Row adds a row: one value per column of the shape.
	Row(values ...any) error
	// Done ends the result.
	Done(Summary) error
	// Fail ends it with an error; rows already given stay.
	Fail(Failure, time.Duration) error
}

// People tells whether a person reads what is printed.
func (p *Printer) People() bool { return p.Format == Table || p.Format == Wide || p.Format == Vertical }

// Begin starts the result of one command. Nothing is written yet, and a mistake in the View is
// reported by Row or Done. A Result is not safe for concurrent use.
func (p *Printer) Begin(shape Shape) Result {
	if len(shape.Columns) > 0 && !p.View.empty() {
		if len(p.View.Columns) > 0 {
			shape.Line = nil // it is written for all of them
		}
		r := p.pick(shape)
		r.effect = cmp.Or(p.View.Effect, new(Effect))
		r.effect.Applied = true
		return r
	}
	return p.begin(shape)
}

func (p *Printer) begin(shape Shape) Result {
	switch p.Format {
	case JSON:
		return &jsonResult{p: p, shape: shape}
	case JSONL, CSV, YAML, Plain:
		return p.newLineResult(shape)
	case Vertical:
		shape.Line = nil
	}
	return &tableResult{p: p, shape: shape}
}

// Quote writes a key or value in the chosen form, cut when it is long.
func (p *Printer) Quote(b []byte) string {
	if compact, ok := p.asJSON(b); ok {
		head, note := Cut(compact, p.Cut)
		return string(head) + note
	}
	head, note := Cut(b, p.Cut)
	return string(p.Bytes.Append(nil, head)) + note
}

// Text formats one value for people. Strings may come from servers or other users, so their control
// characters are escaped. A duration is a number of milliseconds, without a unit.
func (p *Printer) Text(value any) string {
	switch v := value.(type) {
	case nil:
		return "-"
	case Bytes:
		return p.Quote(v)
	case []byte: // which JSON shows in base64
		return p.Quote(v)
	case string:
		return SafeText(v)
	case storedText:
		return safeProse([]byte(v))
	case json.Number:
		return string(v)
	case json.RawMessage:
		return safeProse(v)
	case []string:
		return SafeText(strings.Join(v, ","))
	case time.Time:
		return v.Format(time.RFC3339)
	case time.Duration:
		return milliseconds(v)
	case Size:
		if p.Exact {
			return strconv.FormatInt(int64(v), 10)
		}
		return HumanBytes(int64(v))
	case Rate:
		return strconv.FormatFloat(float64(v), 'f', rateDigits(float64(v)), 64)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	default:
		return fmt.Sprint(v)
	}
}

// Bytes is a key or a value.
type Bytes []byte

// Size is a number of bytes.
type Size int64

// Rate is a number per second.
type Rate float64

func rateDigits(rate float64) int {
	if rate > 0 && rate < 10 {
		return 1
	}
	return 0
}

// footer writes the line with row count, time and origin to Err. A failure to write it does not
// fail the command.
func (p *Printer) footer(rows int, withRows bool, s Summary) {
	if p.Quiet || s.Local {
		return
	}
	var parts []string
	if withRows && !s.Uncounted {
		parts = append(parts, plural.Count(rows, "row"))
	}
	parts = append(parts, milliseconds(s.Took)+" ms")
	if s.Where.Node != "" {
		parts = append(parts, fmt.Sprintf("partition %d on %s", s.Where.Partition, s.Where.Node))
	}
	if s.Where.Index != 0 {
		parts = append(parts, fmt.Sprintf("index %d", s.Where.Index))
	}
	fmt.Fprintln(p.Err, p.styled(dim, strings.Join(parts, ", ")))
}

// The parameters of the ANSI escape sequence that selects a style.
const bold, dim, red = "1", "2", "31"

// styled returns text in a style if the output has colours, and otherwise as it is.
func (p *Printer) styled(style, text string) string {
	if !p.Terminal {
		return text
	}
	return "\x1b[" + style + "m" + text + "\x1b[0m"
}

func milliseconds(d time.Duration) string {
	return strconv.FormatFloat(float64(d.Microseconds())/1000, 'f', 1, 64)
}

// PrintFailure writes the three lines of an error.
func (p *Printer) PrintFailure(f Failure) {
	what := SafeText(f.What)
	if f.Code != "" {
		what += " (" + SafeText(f.Code) + ")"
	}
	fmt.Fprintf(p.Err, "%s %s\n", p.styled(red, "error:"), what)
	if f.Cause != "" {
		fmt.Fprintf(p.Err, "cause: %s\n", SafeText(f.Cause))
	}
	if f.Try != "" {
		fmt.Fprintf(p.Err, "try:   %s\n", SafeText(f.Try))
	}
	if f.At != "" {
		fmt.Fprintf(p.Err, "at:    %s\n", SafeText(f.At))
	}
}
