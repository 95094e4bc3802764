package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const importDocuments = "import x.csv --document --types auto"

func TestChoiceOfTheKeyLosesNoRow(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for i, file := range []string{
			"state,code\nHawaii,HI\nIdaho,ID\nIowa,IA\n",
			"id,n\n1,2\n,3\n4,5\n",
			"name\nAda\nBob; Cleo\nDoe, J.\n",
			`{"id":1}` + "\n" + `{"id":null}` + "\n" + `{"n":1}`,
		} {
			s.write("x.csv", file)
			require.Contains(t, s.ok(importDocuments), "the keys are generated")
			require.Equal(t, 3*(i+1), s.kv.Len("temp"), file)
		}
		s.write("x.csv", "Report;May\nid;n\n1;2\n")
		require.Contains(t, s.ok(importDocuments+" --dry-run"), "delimiter ';', header in line 2; the key is the column id")
	})
}

func TestAdviceOnTypesWorksWhenPasted(t *testing.T) {
	advice := regexp.MustCompile(`; add (--.*) to store `)
	simulate(t, func(t *testing.T, s *testShell) {
		for file, want := range map[string]string{
			"id,v\n1,1/2/99\n2,1/13/03\n":            `"1999-01-02T00:00:00.000000000Z"`,
			"id,v\n1,1/2/2031\n2,13/2/2031\n3,-\n":   `"2031-02-01T00:00:00.000000000Z"`,
			"id,v\n1,5-Mar-49 14:30\n":               `"2049-03-05T14:30:00.000000000Z"`,
			"id,v\n1,52.88%\n2,n/a\n":                "52.88",
			"id,v\n1,3\n2,NA\n":                      "3",
			"id;v\n1;1.234,5 €\n":                    "1234.5",
			"id,\"Ada's \"\"$a\"\",\nb\"\n1,($40)\n": "-40",
			`{"id":1,"v":"998.67"}`:                  "998.67",

			// No flag helps with these.
			"id,v\n1,13/1/2031\n2,1/13/2031\n": "",
			"id,v\n1,$4\n2,€4\n":               "",
			"id,v\n1,3\n2,NA\n3,none\n":        "",
			"id,v\n1,3\n2,\"NA\"\n":            "",
			"id,kg,v\n1,0.125,\"12,5\"\n":      "",
			"id,V,v\n1,x,5%\n":                 "",
		} {
			s.write("x.csv", file)
			out := s.ok(importDocuments)
			require.Contains(t, out, "warning: the column", file)
			flags := advice.FindStringSubmatch(out)
			require.Equal(t, want != "", flags != nil, out)
			if flags != nil {
				require.NotContains(t, s.ok(importDocuments+" "+flags[1]), "warning: the column", file)
				require.Contains(t, s.ok("get 1 '' -o raw"), `":`+want+"}", file)
			}
		}
		s.write("x.json", `{"id":"1","v":"998.67"}`)
		require.Contains(t, s.ok("import x.json --document"), `"v" has numbers in quotes`)
		s.rejects(map[string]string{importDocuments + " --century_start 50": "such as 1950"})
	})
}

func TestRefusedResumeNamesACommandThatKeepsThePlan(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const file = "id,\"a, b\",n\n1,2,3\n2,3,4\n"
		s.write("x.csv", file)
		s.failCallAfter("PUT", 1)
		resume := s.advisedFlags(ExitBusy, importDocuments+` --types '"a, b=text"' -b 1`)
		_, begun, _ := strings.Cut(s.ends(ExitUsage, "import x.csv"+resume), "was started with: ")
		begun, _, _ = strings.Cut(begun, "\n")

		s.write("x.csv", file+"2,4,05\n") // a new plan would have generated keys, and n as text
		s.ok(begun + resume)
		require.Equal(t, `{"id":2,"a, b":"4","n":5}`, s.ok("get 2 '' -o raw"))
	})
}

func TestExportOfPlainCSV(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const name = "山田\u3000太\u200c郎"
		const start = "hash_key,sort_key,full name,path,tel\nk,s," + name
		s.ok(`set k s '{"full name":"` + name + `","path":"C:\\xC2\\xA0","tel":"+49 30","sum":"\u00a0=1"}'`)
		require.Regexp(t, "in 2 cells.*--no_escapes", s.ok("export a.csv --fields 'full name,path,tel'"))
		require.Equal(t, start+`,C:\\xC2\\xA0,\x2B49 30`+"\n", s.read("a.csv"))
		require.Contains(t, s.ok("import a.csv --document --dry-run"), "--escapes decodes it")

		require.Contains(t, s.ok(`export b.csv --fields '"full name",path,tel' --no_escapes`), "formula in 1 cell")
		require.Equal(t, start+`,C:\xC2\xA0,+49 30`+"\n", s.read("b.csv"))

		s.ok("export c.csv --fields sum")
		require.Contains(t, s.read("c.csv"), "\u00a0\\x3D1")
		s.rejects(map[string]string{"export x.jsonl --no_escapes": "only to csv"})
	})
}

func TestAdvisedFlagsKeepCodes(t *testing.T) {
	advice := regexp.MustCompile(`; add (--.*) to store `)
	simulate(t, func(t *testing.T, s *testShell) {
		for _, column := range []struct{ first, second, want string }{
			{"356,064", "840", `"356,064"`}, {"356,064", "008", `"356,064"`}, {"01067", "10115", `"01067"`},
			// These resemble codes.
			{"356,064", "84", "356.064"}, {"12,50", "15", "12.50"}, {"0,125", "840", "0.125"},
			{"01.02.2031", "13.02.2031", `"2031-02-01T00:00:00.000000000Z"`},
		} {
			s.write("x.csv", "id;price;v\n1;2,5;"+column.first+"\n2;3,5;"+column.second+"\n")
			flags := advice.FindStringSubmatch(s.ok(importDocuments))
			require.NotNil(t, flags, column)
			require.NotContains(t, s.ok(importDocuments+" "+flags[1]), "may separate codes")
			require.Equal(t, `{"id":1,"price":2.5,"v":`+column.want+"}", s.ok("get 1 '' -o raw"))
		}
		s.write("x.csv", "id;v\n1;356,064\n2;840\n")
		require.Contains(t, s.ok(importDocuments), "codes, which --types 'auto,v=text' keeps")
		require.Contains(t, s.ok(importDocuments+" --decimal_comma"), "may separate codes")
		require.Equal(t, `{"id":1,"v":356.064}`, s.ok("get 1 '' -o raw"), "the inferred type is frozen")
		require.NotContains(t, s.ok(importDocuments+",v=number --decimal_comma"), "codes")
	})
}
