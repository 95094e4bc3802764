package query_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/timemodel"
)

// This file compares generated statements on untidy documents with a plain model of the expression language.

// A document maps each field to nil, a bool, a string, a *big.Rat, or a []any of those.
type document map[string]any

// A modelTerm is the text of a term, and its value in a document. nil stands for both missing and null.
type modelTerm struct {
	text  string
	value func(document) any
}

type modelTest struct {
	text  string
	holds func(document) bool
}

type generator struct {
	*rand.Rand
	times *timemodel.Generator
}

func oneOf[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g generator) number() *big.Rat {
	return big.NewRat(int64(g.IntN(13)-4), oneOf[int64](g, 1, 1, 2, 100))
}

func (g generator) document() document {
	untidy := func(tidy any) any {
		if g.IntN(4) > 0 {
			return tidy
		}
		return oneOf[any](g, nil, "", "NULL", "7", "03/25/2031", true, g.number())
	}
	d := document{
		"n": untidy(g.number()), "m": untidy(g.number()), "g": big.NewRat(int64(g.IntN(3)), 1), "ok": untidy(g.IntN(2) == 0),
		"s":  untidy(oneOf(g, "ada", "Ada", "Émile", strings.Repeat("x", 300)+oneOf(g, "a", "b", "c"))),
		"at": untidy(fmt.Sprint(g.times.Value())), "l": []any{untidy(g.number()), g.number()}[:g.IntN(3)],
	}
	delete(d, oneOf(g, "n", "m", "s", "at", "l", "", "", ""))
	return d
}

func jsonOf(v any) any {
	switch v := v.(type) {
	case *big.Rat:
		decimals, _ := v.FloatPrec()
		return json.Number(v.FloatString(decimals))
	case []any:
		list := []any{}
		for _, element := range v {
			list = append(list, jsonOf(element))
		}
		return list
	case document:
		object := map[string]any{}
		for name, member := range v {
			object[name] = jsonOf(member)
		}
		return object
	}
	return v
}

func textOf(t *testing.T, v any) string {
	text, err := json.Marshal(jsonOf(v))
	require.NoError(t, err)
	return string(text)
}

func field(name string) modelTerm { return modelTerm{name, func(d document) any { return d[name] }} }

// ofNumbers returns a term that is missing unless both operands are numbers.
func ofNumbers(format string, a, b modelTerm, f func(z, x, y *big.Rat) *big.Rat) modelTerm {
	return modelTerm{fmt.Sprintf(format, a.text, b.text), func(d document) any {
		x, isNumber := a.value(d).(*big.Rat)
		if y, ok := b.value(d).(*big.Rat); ok && isNumber {
			return f(new(big.Rat), x, y)
		}
		return nil
	}}
}

// numeric returns a term that reads a field, and is usually a number.
func (g generator) numeric(depth int) modelTerm {
	if depth == 0 {
		return field(oneOf(g, "n", "m", "g"))
	}
	a, b := g.numeric(depth-1), g.numeric(g.IntN(depth))
	if n := g.number(); g.IntN(2) == 0 {
		b = modelTerm{n.FloatString(2), func(document) any { return n }}
	}
	switch g.IntN(8) {
	case 0:
		return ofNumbers("(%s + %s)", a, b, (*big.Rat).Add)
	case 1:
		return ofNumbers("(%s - %s)", a, b, (*big.Rat).Sub)
	case 2:
		return ofNumbers("%s * %s", a, modelTerm{"(" + b.text + ")", b.value}, (*big.Rat).Mul)
	case 3:
		return ofNumbers("abs(%s)%.0s", a, a, func(z, x, _ *big.Rat) *big.Rat { return z.Abs(x) })
	case 4:
		return ofNumbers("-(%s)%.0s", a, a, func(z, x, _ *big.Rat) *big.Rat { return z.Neg(x) })
	case 5:
		return ofNumbers("round(%s, 1)%.0s", a, a, func(z, x, _ *big.Rat) *big.Rat {
			z, _ = z.SetString(x.FloatString(1))
			return z
		})
	case 6:
		return modelTerm{"size(s)", func(d document) any {
			if s, ok := d["s"].(string); ok {
				return big.NewRat(int64(utf8.RuneCountInString(s)), 1)
			}
			return nil
		}}
	}
	return modelTerm{fmt.Sprintf("coalesce(%s, %s)", a.text, b.text), func(d document) any {
		if v := a.value(d); v != nil {
			return v
		}
		return b.value(d)
	}}
}

var lowered = modelTerm{"lower(s)", func(d document) any {
	if s, ok := d["s"].(string); ok {
		return strings.ToLower(s)
	}
	return nil
}}

// compareValues orders values of any type as a query does.
func compareValues(a, b any) int {
	rank := func(v any) (kind int, text string) {
		switch v := v.(type) {
		case bool:
			return 1, fmt.Sprint(v)
		case *big.Rat:
			return 2, ""
		case string:
			if _, isTimestamp := timemodel.Parse(v); isTimestamp {
				v, _ = timemodel.Bucket(v, "")
			}
			return 3, v
		}
		return 0, ""
	}
	aKind, aText := rank(a)
	bKind, bText := rank(b)
	if aKind == 2 && bKind == 2 {
		return a.(*big.Rat).Cmp(b.(*big.Rat))
	}
	return cmp.Or(cmp.Compare(aKind, bKind), strings.Compare(aText, bText))
}

func numbersRelate(operator string, a, b any) bool {
	x, isNumber := a.(*big.Rat)
	y, ok := b.(*big.Rat)
	return ok && isNumber && strings.Contains(operator, [...]string{"<", "=", ">"}[x.Cmp(y)+1])
}

func (g generator) test(depth int) modelTest {
	operator, a, bound := oneOf(g, "<", "<=", "=", ">", ">="), g.numeric(g.IntN(3)), g.number()
	switch kind := g.IntN(7 + 4*depth); kind {
	case 0:
		return modelTest{fmt.Sprint(a.text, " ", operator, " ", bound.FloatString(2)), func(d document) bool {
			return numbersRelate(operator, a.value(d), bound)
		}}
	case 1:
		b := ofNumbers("%s + %s", g.numeric(g.IntN(2)), field("g"), (*big.Rat).Add)
		return modelTest{a.text + " " + operator + " " + b.text, func(d document) bool {
			return numbersRelate(operator, a.value(d), b.value(d))
		}}
	case 2:
		return modelTest{a.text + " is null", func(d document) bool { return a.value(d) == nil }}
	case 3:
		return oneOf(g,
			modelTest{"ok", func(d document) bool { return d["ok"] == true }},
			modelTest{`lower(s) in ('ada', 'émile')`, func(d document) bool {
				return lowered.value(d) == "ada" || lowered.value(d) == "émile"
			}})
	case 4:
		product := ofNumbers("%s * %s", field("l[*]"), field("n"), (*big.Rat).Mul)
		return modelTest{fmt.Sprint(product.text, " ", operator, " ", bound.FloatString(2)), func(d document) bool {
			elements, _ := d["l"].([]any)
			return slices.ContainsFunc(elements, func(e any) bool {
				return numbersRelate(operator, product.value(document{"l[*]": e, "n": d["n"]}), bound)
			})
		}}
	case 5, 6:
		test := g.times.Comparison()
		return modelTest{test.Text("at"), func(d document) bool { return test.Holds(d["at"], timemodel.Current) }}
	}
	x, y := g.test(depth-1), g.test(depth-1)
	return oneOf(g,
		modelTest{"not (" + x.text + ")", func(d document) bool { return !x.holds(d) }},
		modelTest{"(" + x.text + ") and (" + y.text + ")", func(d document) bool { return x.holds(d) && y.holds(d) }},
		modelTest{"(" + x.text + ") or (" + y.text + ")", func(d document) bool { return x.holds(d) || y.holds(d) }})
}

func TestGeneratedStatementsAgreeWithModel(t *testing.T) {
	random := seed.Rand(t)
	for range 6 {
		g := generator{random, timemodel.NewGenerator(random)}
		scanned, indexed := newTable(t, 2), newTable(t, 2, "at", "n", "s", "g at", "g n", "l[*]")
		documents := map[string]document{}
		for i := range 40 {
			documents[fmt.Sprintf("%03d", i)] = g.document()
		}
		for _, tb := range []*table{scanned, indexed} {
			tb.fill(len(documents), func(i int) (string, string, string) {
				sortKey := fmt.Sprintf("%03d", i)
				return fmt.Sprint("h", i%7), sortKey, textOf(t, documents[sortKey])
			})
			tb.splitAt(key.SlotCount / 4)
		}
		for range 25 {
			test := g.test(g.IntN(3))
			if g.IntN(3) == 0 {
				inner := test
				test = modelTest{"g in (0, 1) and (" + inner.text + ")", func(d document) bool {
					return numbersRelate("<", d["g"], big.NewRat(2, 1)) && inner.holds(d)
				}}
			}
			matches := maps.Clone(documents)
			maps.DeleteFunc(matches, func(_ string, d document) bool { return !test.holds(d) })
			order := oneOf(g, field("at"), field("n"), field("s"), lowered, g.numeric(2))
			reverse, limit, argument := g.IntN(2) == 0, 3+g.IntN(20), g.numeric(g.IntN(3))
			for _, tb := range []*table{scanned, indexed} {
				q := query.Query{Where: test.text, Scan: true}
				require.Equal(t, len(matches), tb.count(q), "%+v", q)
				checkGroups(t, tb, q, matches, argument)
				q.OrderBy, q.Reverse, q.Limit = []string{order.text}, reverse, limit
				keys := tb.pages(q, nil).keys
				require.ElementsMatch(t, slices.Collect(maps.Keys(matches)), keys, "%+v", q)
				if reverse {
					slices.Reverse(keys)
				}
				require.True(t, slices.IsSortedFunc(keys, func(a, b string) int {
					return compareValues(order.value(documents[a]), order.value(documents[b]))
				}), "%+v", q)
			}
		}
	}
}

// checkGroups compares a report on the query's matches with the model.
func checkGroups(t *testing.T, tb *table, q query.Query, matches map[string]document, argument modelTerm) {
	q.GroupBy, q.Having = []string{"g + 1"}, "count(*) > 1"
	q.Aggregates = []string{"coalesce(sum(" + argument.text + "), 0) * 2", "count(distinct " + argument.text + ")"}
	var want, got []string
	for group := range int64(3) {
		count, sum, distinct := 0, new(big.Rat), map[string]bool{}
		for _, d := range matches {
			if !numbersRelate("=", d["g"], big.NewRat(group, 1)) {
				continue
			}
			count++
			v := argument.value(d)
			if n, ok := v.(*big.Rat); ok {
				sum.Add(sum, n)
			}
			if v != nil {
				distinct[textOf(t, v)] = true
			}
		}
		if count > 1 {
			want = append(want, fmt.Sprintf("[%d] [%s %d]", group+1, textOf(t, sum.Add(sum, sum)), len(distinct)))
		}
	}
	for _, group := range tb.groups(q) {
		got = append(got, fmt.Sprintf("%s %s", group.Keys, group.Values))
	}
	require.Equal(t, want, got, "%+v", q)
}
