package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportRefusesAColumnThatDiffersOnlyInCase(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const cause = `"Name" differs only in case from the field "name"`
		s.write("x.csv", "id,name,price\nu1,Ada,1\n")
		s.ok(importByID)
		s.write("x.csv", "id,Name,Price\nu1,Eve,2\n")
		for _, flags := range []string{"", " --merge", " --types text", " --types Name=text,Price=number"} {
			s.refusesImport(importByID+flags, cause)
		}
		s.ok(importByID + " --merge --strict --ignore_columns Name,Price")
		s.ok(importByID + " --merge --strict --header --column_names id,name,price")
		require.JSONEq(t, `{"id":"u1","name":"Eve","price":2}`, s.ok("get u1 '' -o raw"))
		s.write("x.csv", "id,names,Colour\nu2,Bob,red\n")
		s.ok(importByID + " --strict")
		s.write("x.csv", `{"id":"u1","Name":"Eve"}`)
		s.refusesImport(importByID+" --merge", cause)
		s.ok(importByID + " --merge --accept type-conflict")
		s.write("x.csv", "id,Name\nu3,Ida\n") // the table now has both spellings
		s.ok(importByID + " --strict")
	})
}

func TestImportDecidesTheDateOrderFromTheWholeColumn(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for cells, days := range map[string][2]string{
			"03/25/2035|04/02/2035": {"03-25", "04-02"}, "04/02/2035|25/03/2035": {"02-04", "03-25"},
			"4-2-2035 0:00|3-25-2035": {"04-02", "03-25"}, "01/01/2035|2035-04-02": {"01-01", "04-02"},
			"03/25/2035|25/03/2035": {"03-25", "03-25"},
		} {
			want := fmt.Sprintf(`"2035-%sT00:00:00.000000000Z" "2035-%sT00:00:00.000000000Z"`, days[0], days[1])
			require.Equal(t, want, s.column(",", cells, "--types v=time"), cells)
		}
		for _, flags := range []string{" --expires_column at --expires_after 30d", " --types at=time",
			" --sort_key_column at --sort_key_type time"} {
			for _, others := range []string{"", "b,2035-03-25\n", "b,03/25/2035\nc,25/03/2035\n"} {
				s.write("x.csv", "id,at\na,04/02/2035\n"+others)
				s.refusesImport(importByID+flags, "--date_order dmy or mdy")
			}
		}
		s.write("x.csv", "id,at\na,04/02/2035\n")
		s.ok(importByID + " --strict --date_order dmy --sort_key_column at --sort_key_type time --table other")
		s.write("x.csv", "id,at\na,05/02/2035\nb,25/03/2035\n")
		s.ok(importByID + " --strict --sort_key_column at --sort_key_type time --table other")
		for _, day := range []string{"04", "05"} {
			s.ok("get a 2035-02-" + day + "T00:00:00.000000000Z --table other")
		}

		// The cell that settles the order comes after the rows from which the key is chosen.
		var file strings.Builder
		for i := range 201 {
			fmt.Fprintf(&file, "k%d,04/02/2035\n", i)
		}
		s.write("x.csv", "id,at\n"+file.String()+"last,25/03/2035\n")
		s.ok("import x.csv --document --strict --expires_column at --expires_after 1d")
		s.ok("get k0 ''")
		require.Equal(t, 201, strings.Count(s.ok("export -"), "2035-02-05T"))
	})
}
