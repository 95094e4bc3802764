package command

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// A generatedTable is a table as its author means it, and as a person or a spreadsheet writes it.
type generatedTable struct {
	random *rand.Rand
	// The conventions of the author's locale.
	delimiter, decimal, thousands string

	names     []string
	cells     [][]string
	documents []map[string]any
	// doubts lists the words of which a refusal must contain one. It is empty if the file is unambiguous.
	doubts []string
}

func oneOf[T any](random *rand.Rand, all ...T) T { return all[random.IntN(len(all))] }

func generateTable(random *rand.Rand) *generatedTable {
	locale := oneOf(random, [3]string{",", ".", ","}, [3]string{",", ".", ""}, [3]string{";", ",", "."},
		[3]string{";", ",", "\u00a0"}, [3]string{";", ".", "'"}, [3]string{"\t", ",", ""}, [3]string{"|", ".", ","})
	g := &generatedTable{random: random, delimiter: locale[0], decimal: locale[1], thousands: locale[2]}
	rows := 1 + random.IntN(oneOf(random, 3, 8, 70))
	g.cells = make([][]string, rows)
	for range rows {
		g.documents = append(g.documents, map[string]any{})
	}
	names := []string{"name", "Price, net", "größe", "2023", "zip code", "n", "a;b"}
	random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:1+random.IntN(5)]
	for _, name := range slices.Insert(names, random.IntN(len(names)+1), "ref") {
		add := oneOf(random, g.addNumbers, g.addNumbers, g.addTexts, g.addCodes, g.addBools)
		if name == "ref" {
			add = g.addKeys
		}
		g.names = append(g.names, name)
		add(name)
	}
	return g
}

func (g *generatedTable) set(row int, name, cell string, value any) {
	g.cells[row], g.documents[row][name] = append(g.cells[row], cell), value
}

func (g *generatedTable) addKeys(name string) {
	for i := range g.cells {
		g.set(i, name, fmt.Sprint("r", i), fmt.Sprint("r", i))
	}
}

func (g *generatedTable) addTexts(name string) {
	for i := range g.cells {
		text := oneOf(g.random, "Ada", "Zoë", "Doe, J.", "a;b|c", `24" screen`, `C:\new`, "two\nlines", "=1+1", "2031-03-25")
		if i > 0 {
			text = oneOf(g.random, text, text, "", "NA", "NULL", "12", "true")
		}
		g.set(i, name, text, text)
	}
}

func (g *generatedTable) addCodes(name string) {
	for i := range g.cells {
		code := fmt.Sprintf("%05d", g.random.IntN(10000)+min(i, 1)*g.random.IntN(90000))
		g.set(i, name, code, code)
	}
}

func (g *generatedTable) addBools(name string) {
	for i := range g.cells {
		value := g.random.IntN(2) == 0
		g.set(i, name, oneOf(g.random, strings.ToUpper, strings.ToLower)(fmt.Sprint(value)), value)
	}
}

func (g *generatedTable) addNumbers(name string) {
	places, missing := g.random.IntN(4), oneOf(g.random, "", "NA", "N/A", "NULL")
	open, settled := false, false
	for i := range g.cells {
		if i > 0 && g.random.IntN(6) == 0 {
			g.set(i, name, missing, nil)
			continue
		}
		sign, whole := oneOf(g.random, "", "", "-"), fmt.Sprint(1+g.random.IntN(oneOf(g.random, 50, 5000, 5_000_000)))
		cell, exact := whole, sign+whole
		for at := len(whole) - 3; at > 0; at -= 3 {
			cell = cell[:at] + g.thousands + cell[at:]
		}
		if places > 0 {
			fraction := fmt.Sprint(1000 + g.random.IntN(1000))[1 : 1+places]
			cell, exact = cell+g.decimal+fraction, exact+"."+fraction
		}
		// A cell allows two readings if its only separator has at most three digits before it and three after it.
		at, separators := strings.IndexAny(cell, ".,"), strings.Count(cell, ".")+strings.Count(cell, ",")
		twoReadings := separators == 1 && at <= 3 && len(cell) == at+4
		open, settled = open || twoReadings, settled || (separators > 0 && !twoReadings)
		g.set(i, name, sign+cell, json.Number(exact))
	}
	usualPoint := places == 3 && g.decimal == "." && g.delimiter != ";"
	if open && !settled && !usualPoint {
		g.doubts = append(g.doubts, "--decimal_comma")
	}
}

// write returns the table as a file.
func (g *generatedTable) write(t *testing.T) string {
	random := g.random
	end, quoteAll := oneOf(random, "\n", "\r\n", "\r"), random.IntN(4) == 0
	space := oneOf(random, "", "", "", " ")
	tail, padding := oneOf(random, "", "", g.delimiter), strings.Repeat(g.delimiter, len(g.names)-1)
	text := oneOf(random, "", "", "", "Report"+end, "Report"+padding+end+padding+end, "# made by hand"+end, end,
		"sep="+g.delimiter+end)
	for _, row := range append([][]string{g.names}, g.cells...) {
		row = slices.Clone(row)
		for i, cell := range row {
			if quoteAll || strings.ContainsAny(cell, g.delimiter+"\"\n") {
				row[i] = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
			}
		}
		text += strings.Join(row, g.delimiter+space) + tail + end
	}
	text = oneOf(random, text, strings.TrimSuffix(text, end), text+end, text+padding+end)
	charset := oneOf[encoding.Encoding](random, unicode.UTF8, unicode.UTF8, unicode.UTF8BOM, charmap.Windows1252,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))
	file, err := charset.NewEncoder().String(text)
	require.NoError(t, err)
	if charset == charmap.Windows1252 && file != text {
		g.doubts = append(g.doubts, "--encoding")
	}
	return file
}

// Either the table equals the author's, or the file is ambiguous and the import has written nothing and
// names the cause.
func TestGeneratedTablesAreImportedOrRefused(t *testing.T) {
	skip.IfShort(t)
	random := seed.Rand(t)
	simulate(t, func(t *testing.T, s *testShell) {
		for range 300 {
			g := generateTable(random)
			file, name := g.write(t), oneOf(random, "x.csv", "x.csv", "-")
			s.write("x.csv", file)
			s.Stdin = strings.NewReader(file)
			if s.run("import --document --hash_key_column ref "+name) != ExitOK {
				cause := s.out.String() + s.errs.String()
				isNamed := func(doubt string) bool { return strings.Contains(cause, doubt) }
				require.True(t, slices.ContainsFunc(g.doubts, isNamed), "%s\n%q", cause, file)
				require.Zero(t, s.kv.Len("temp"))
				continue
			}
			require.Equal(t, len(g.documents), s.kv.Len("temp"), "%q", file)
			remove := "batch_del"
			for i, want := range g.documents {
				stored, _ := s.kv.Value("temp", fmt.Append(nil, "r", i), nil)
				var got map[string]any
				decoder := json.NewDecoder(strings.NewReader(string(stored)))
				decoder.UseNumber()
				require.NoError(t, decoder.Decode(&got), "%q", file)
				require.Equal(t, want, got, "%q", file)
				remove += fmt.Sprintf(" r%d ''", i)
			}
			s.ok(remove)
		}
	})
}
