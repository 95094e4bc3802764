package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMergeOfADistantExpiryReplacesTheStoredOne(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set a '' '{"id":"a"}' --ttl 1h`)
		s.write("x.csv", "id,until\na,9999-12-31T00:00:00Z\n")
		require.Contains(t, s.ok(importByID+" --merge --expires_column until"), "is set to that day")
		require.Contains(t, s.ok("export - -F csv"), ",2152-02-07T")
	})
}

func TestMergeFindsValuesWithoutFieldsBeforeItWrites(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\na,\"{\"\"n\"\":1}\"\nb,plain\n")
		s.refusesImport("import x.csv --merge --strict", "line 3: --merge needs a JSON object")
		s.ends(ExitFailed, "import x.csv --merge --dry-run")
		require.Contains(t, s.out.String()+s.errs.String(), "1 would be rejected")
		s.ends(ExitFailed, "import x.csv --merge")
		require.Equal(t, "a", s.cells("hash_key", "scan"))
		require.Contains(t, s.read("x.csv.rejects"), "plain")
	})
}

func TestMergeOfAnEmptyDocument(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set a '' '{"n":1}'`)
		s.ok(`set b '' '{"n":2}' --ttl 1h`)
		s.write("x.csv", "hash_key,value,expires\na,{},2040-01-02T03:04:05Z\nb,{},\nc,{},\n")
		s.ok("import x.csv --merge")
		for hashKey, want := range map[string]string{"a": `{"n":1}`, "b": `{"n":2}`, "c": "{}"} {
			require.Equal(t, want, s.ok("get "+hashKey+" '' -o raw"))
		}
		require.Contains(t, s.ok("export - -F csv --hash_key a"), ",2040-01-02T03:04:05Z")
		require.InDelta(t, 3600, s.object("ttl b ''")["ttl_seconds"], 1)
	})
}

func TestImportClaimsNoChangeOfRecordsThatItKeeps(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set a '' '{"id":"a"}'`)
		s.ok("envs set default_ttl 3600")
		s.write("x.csv", "id,n\na,1\n")
		for _, flag := range []string{" --merge", " --no_overwrite"} {
			require.Contains(t, s.ok(importByID+flag), "makes new records without an expiry expire", flag)
		}
		s.ok(importByID + " --no_overwrite --dry-run")
		require.Contains(t, s.out.String()+s.errs.String(), "--no_overwrite would skip")
	})
}
