package docs

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// TestMovingInNeedsTheWholeProgram checks the parts of moving-to-arion.md that the shell's own tests cannot: those
// that need Redis's protocol on the servers, or the readers that the program registers.
func TestMovingInNeedsTheWholeProgram(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{Replicas: 3})
	dir := t.TempDir()
	arion := func(input, line string) (string, error) {
		cmd := exec.CommandContext(t.Context(), cluster.Binary(t), strings.Fields(line)...)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(input)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "ARION_META=" + c.MetaList(), "ARION_TIMEOUT=1m"}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := arion("", "table create sessions -p 4 --envs redis.database=1")
	require.NoError(t, err, out)

	const (
		expiryMS = 1<<41 + 1
		snapshot = "REDIS0009\xfe\x00" + "\xfc\x01\x00\x00\x00\x00\x02\x00\x00" + // database 0, and that expiry
			"\x04\x01h\x03\x01a\x011\x01b\x012\x01c\x013" + "\xff\x00\x00\x00\x00\x00\x00\x00\x00" // a hash of three fields, and the end
	)
	out, err = arion(snapshot, "--table sessions import - -b 2")
	require.NoError(t, err, out)
	require.NotContains(t, out, "warning")
	conn, err := redis.Dial("tcp", c.Addr("replica1"), redis.DialDatabase(1))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	at, err := redis.Int64(conn.Do("PEXPIRETIME", "h"))
	require.NoError(t, err)
	require.EqualValues(t, expiryMS, at)
	own, err := redis.Ints(conn.Do("HTTL", "h", "FIELDS", 3, "a", "b", "c"))
	require.NoError(t, err)
	require.Equal(t, []int{-1, -1, -1}, own, "an expiry of a field's own would outlast EXPIRE")

	for _, line := range []string{"export x.xlsx", "import x.xlsx", "export x.parquet", "import x.parquet"} {
		out, err = arion("", "--table sessions "+line)
		require.NoError(t, err, out)
		require.Contains(t, out, "3 records")
		require.NotContains(t, out, "warning")
	}
	out, err = arion("", "--table sessions set long s "+strings.Repeat("x", 1<<15))
	require.NoError(t, err, out)
	out, err = arion("", "--table sessions export long.xlsx")
	require.Error(t, err)
	require.Contains(t, out, `the key "long": a cell of a workbook holds only`)
	require.NotContains(t, out, "--resume")
	require.NoFileExists(t, dir+"/long.xlsx")

	for file, want := range map[string]string{"PK\x03\x04": "workbook is corrupt or was cut off", "PAR1\x15": "the Parquet file was cut off"} {
		out, _ := arion(file, "--table sessions import - --hash_key_column id --spread")
		require.Contains(t, out, want)
	}
}
