package expr

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// everyToken takes each branch of the vector scan that a valid document can take.
const everyToken = ` { "b" : [ ] ,"c":[{"a":1},"x",[-0.5e+10,0,12E3,1e-2 ],{ }],"ab":"\"\\\/\b\f\n\r\t\u00eF é",` +
	"\t\r\n" + `"a":{"b":{"c":true},"a":false,"b":null},"":["y"],"a":{"c":10.25}}`

var (
	longestName  = strings.Repeat("n", maxNameLength)
	locatedPaths = []string{
		"a", "b", "c", "a", "b", "ab", "bb", "a.a", "a.b", "a.c", "b.a", "c.a", "a.b.c", `$value[""]`, `$value["\""]`,
		longestName, longestName + "n", "a[0]", "a[1].b", "$value[0]",
	}
	sampleScalars = []string{
		"0", "-0", "0.0", "-0.00", "99", "9.9e1", "990E-1", "99.0", "99.01", "100", "-100", "0.05", "-0.050", "10.5", "7",
		"9223372036854775808", "123456789012345678901234567890.5", "1e400", "true", "false", "null",
		"999999999999999999", "-99999999999999999.9", "99.0000000000000000000001", "-100.5", "-0.001", "1e2", "1e-17",
		`""`, `"a"`, `"A"`, `"ab"`, `"\u0061b"`, `"a\n"`, `"99"`, `"é"`, `"}"`, `"\\"`,
	}
)

func randomSpace(r *rand.Rand) string {
	if r.IntN(8) > 0 {
		return ""
	}
	return pick(r, " ", " ", "\n\t", "\r\n", strings.Repeat(" ", 70))
}

func randomObject(r *rand.Rand, depth int) string {
	members := make([]string, r.IntN(3+2*depth))
	for i := range members {
		name := pick(r, "a", "a", "b", "b", "c", "ab", "bb")
		if r.IntN(20) == 0 {
			name = pick(r, "", `\u0061`, `\"`, "é", longestName, longestName+"n")
		}
		members[i] = randomSpace(r) + `"` + name + `"` + randomSpace(r) + ":" + randomJSON(r, depth)
	}
	return "{" + strings.Join(members, ",") + randomSpace(r) + "}"
}

func randomJSON(r *rand.Rand, depth int) string {
	text := pick(r, sampleScalars...)
	switch n := r.IntN(100); {
	case n == 0:
		levels := []int{maxScanDepth, MaxNesting}[r.IntN(2)] - r.IntN(4)
		text = strings.Repeat("[", levels) + strings.Repeat("]", levels)
	case n < 3:
		text = pick(r, "1e99999999999", strings.Repeat("9", 500), "\"\xff\"", `"\ud83d"`)
	case n < 10:
		text = `"` + strings.Repeat("a", r.IntN(200)) + pick(r, "", `\"`) + `"`
	case n < 35 && depth > 0:
		text = randomObject(r, depth-1)
	case n < 45 && depth > 0:
		text = "[" + randomJSON(r, depth-1) + "," + randomJSON(r, depth-1) + "]"
	}
	return randomSpace(r) + text + randomSpace(r)
}

// randomDocument mostly returns an object, which is often damaged.
func randomDocument(r *rand.Rand) []byte {
	doc := []byte(randomSpace(r) + randomObject(r, 2) + randomSpace(r))
	i := r.IntN(len(doc))
	switch r.IntN(12) {
	case 0:
		doc[i] = byte(r.Uint32())
	case 1:
		return slices.Delete(doc, i, i+1)
	case 2:
		return slices.Insert(doc, i, `{}[]",:\.-0e`[r.IntN(12)])
	case 3:
		return append(doc[:i], pick(r, "", "}", "\x00\x01}")...)
	case 4: // a binary value, such as a record of bins, that has JSON within it
		return append([]byte{byte(r.Uint32()), 0, 1}, doc...)
	case 5:
		return []byte(randomJSON(r, 2))
	}
	return doc
}

func sampleTree(tb testing.TB) *fieldTree {
	tree := newFieldTree()
	for _, p := range pathsOf(tb, locatedPaths...).list {
		tree.add(p.path.steps)
	}
	return tree
}

// compareLocators asks the vector scan and the portable functions for all fields, beginning with any one.
func compareLocators(t *testing.T, tree *fieldTree, doc []byte, first int) {
	vector, portable := locator{tree: tree}, locator{tree: tree, doc: doc, found: 1}
	vector.reset(doc)
	valid := portable.valid()
	for i := range tree.fields {
		field := (first + i) % len(tree.fields)
		got, want := vector.start(field), portable.start(field)
		if valid && got != want {
			t.Fatalf("field %d of %q starts at %d, not at %d", field, doc, want, got)
		}
	}
	if vector.valid() != valid {
		t.Fatalf("the validity of %q should be %t", doc, valid)
	}
}

func TestVectorScanCompletesUsualDocuments(t *testing.T) {
	l := locator{tree: sampleTree(t)}
	for padding := range 4 * vectorBytes {
		l.reset([]byte(`{"x":"` + strings.Repeat("x", padding) + `","y":` + everyToken + "}\n"))
		require.True(t, l.valid())
		require.Equal(t, hasVectorScan, l.state == scanComplete, padding)
	}
}

func TestLocatorsAgreeOnEachByteAtEachPlace(t *testing.T) {
	skip.IfShort(t)
	tree := sampleTree(t)
	for i := range len(everyToken) {
		for c := range 256 {
			compareLocators(t, tree, slices.Replace([]byte(everyToken), i, i+1, byte(c)), c)
			compareLocators(t, tree, slices.Insert([]byte(everyToken), i, byte(c)), c)
		}
	}
}

func TestLocatorsAgreeOnRandomDocuments(t *testing.T) {
	r, tree := seed.Rand(t), sampleTree(t)
	for i := range 20_000 {
		compareLocators(t, tree, randomDocument(r), i)
	}
}

// FuzzLocator compares the vector scan with the portable functions.
func FuzzLocator(f *testing.F) {
	f.Add([]byte(everyToken), uint8(0))
	f.Add([]byte(order), uint8(3))
	f.Add(append(bytes.Repeat([]byte(`{"a":`), maxScanDepth), "{}"+strings.Repeat("}", maxScanDepth)...), uint8(1))
	tree := sampleTree(f)
	f.Fuzz(func(t *testing.T, doc []byte, first uint8) { compareLocators(t, tree, doc, int(first)) })
}
