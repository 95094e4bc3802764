package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/parse"
)

// Tables have no schema, so completion takes field names from a sample of the records.

const (
	sampledRecords = 20
	// sampleWait is the timeout for reading the sample.
	sampleWait = 500 * time.Millisecond
)

// fieldFlags lists the flags whose values are expressions or lists of field paths.
var fieldFlags = []string{
	"--where", "--if", "--set", "--remove", "--append", "--add", "--fields", "--order_by", "--group_by", "--aggregate",
	"--having",
}

var pathAtEnd = regexp.MustCompile(`[\w$.\[\]*]*$`)

// TakesFields reports whether the word that follows words can contain field names. Such a word is completed
// even inside quotes.
func TakesFields(words []string) bool {
	return parse.BeginsStatement(words) || len(words) > 0 && slices.Contains(fieldFlags, words[len(words)-1])
}

// completeField completes the field path at the end of text. It returns nil if text ends inside a string
// literal.
func (s *Session) completeField(table, text string) []string {
	if table == "" || strings.Count(text, `"`)%2 == 1 || s.Allow != nil && s.Allow("query") != nil {
		return nil
	}
	lead := strings.TrimSuffix(text, pathAtEnd.FindString(text))
	return Mapped(s.sampleFields(table), func(path string) string { return lead + path })
}

func (s *Session) sampleFields(table string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), sampleWait)
	defer cancel()
	conn, err := client.Open(ctx, s.Metas, append(s.options(s.Proof), s.sameCluster())...)
	if err != nil {
		return nil // completion ignores errors
	}
	defer func() { _ = conn.Close() }()
	page, _ := conn.Table(table).Query(ctx, client.Query{Scan: true, Limit: sampledRecords})
	var rows []expr.Row
	for _, r := range page.Records {
		rows = append(rows, expr.Row{Value: r.Value})
	}
	// Omit paths with a bracketed name: they contain quotes, and completion does not work inside quotes.
	paths := Mapped(expr.FieldsIn(rows...), expr.Field.String)
	return slices.DeleteFunc(paths, func(path string) bool { return strings.Contains(path, `"`) })
}
