package released

import (
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

// cachePart is the part of contents that has what Redis's clients see of the table cache. Fixtures of
// builds that did not serve them lack it.
const cachePart = "cache"

// redis sends inline commands to a database, once it is served, and returns the lines of their replies.
func (s *site) redis(database int, commands ...string) (lines []string) {
	s.t.Helper()
	exchange := func(text string) ([]string, error) {
		conn, err := net.Dial("tcp", replicaAddr)
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(waitTimeout)) // a failure shows in the write
		if _, err := fmt.Fprintf(conn, "SELECT %d\n%s\nQUIT\n", database, text); err != nil {
			return nil, err
		}
		replies, err := io.ReadAll(conn)
		if err == nil && (!strings.HasPrefix(string(replies), "+OK") || strings.Contains(string(replies), "\n-")) {
			err = fmt.Errorf("database %d answers %q", database, replies)
		}
		return strings.Fields(string(replies)), err
	}
	s.eventually("the database to be served", func() error {
		_, err := exchange("DBSIZE")
		return err
	})
	lines, err := exchange(strings.Join(commands, "\n"))
	require.NoError(s.t, err)
	return lines
}

// createCache makes the table as database 1, and reports whether the build serves Redis's clients.
func (s *site) createCache(envs string) bool {
	_, err := s.try("--meta", metaAddr, "table", "create", "cache", "-p", "2", "-e", envs+",redis.database=1")
	if err != nil {
		require.ErrorContains(s.t, err, "redis.database")
	}
	return err == nil
}

// writeCache uses each operation that writes. The expiries have milliseconds, and one field outlives its key.
func (s *site) writeCache(round int) {
	commands := fmt.Sprintf(`SET s# v PX %[1]d, APPEND s# w, SETRANGE s# 3 x, GETEX s# PX %[1]d, INCRBY n# 7, INCRBYFLOAT n# 0.1, SET gone# v, DEL gone#,
		HSET h# early 1 late 2 plain 3 gone 4, HDEL h# gone, HPEXPIRE h# %[2]d FIELDS 1 early, HPEXPIRE h# %[3]d FIELDS 1 late, PEXPIRE h# %[1]d,
		WATCH h#, MULTI, HINCRBY h# plain 1, HSET h# later 5, EXEC`, forever.Milliseconds()+123, tenYears.Milliseconds(), 2*forever.Milliseconds())
	s.redis(1, strings.Split(strings.ReplaceAll(commands, "#", fmt.Sprint(round)), ",")...)
	s.shell(fmt.Sprintf("use cache; set h%d inherits 6", round))
}

// cache reads what the three rounds write.
func (s *site) cache(database int) (lines []string) {
	for round := range 3 {
		const commands = "GET s#, PEXPIRETIME s#, GET n#, EXISTS gone#, HGETALL h#, PEXPIRETIME h#, HPEXPIRETIME h# FIELDS 4 early late later inherits"
		replies := s.redis(database, strings.Split(strings.ReplaceAll(commands, "#", fmt.Sprint(round)), ",")...)
		lines = append(lines, fmt.Sprintf("%+q", replies))
	}
	return lines
}

// checkCacheRestores restores the table from the backup alone, and with its archive.
func (s *site) checkCacheRestores(want expected) {
	if want.AtEnd[cachePart] == nil {
		return
	}
	for database, tc := range map[int]struct {
		flags string
		want  contents
	}{2: {"", want.AtBackup}, 3: {"--until " + want.Archived, want.AtEnd}} {
		s.shell(fmt.Sprintf("backup restore file:nightly cache --as cache%[1]d -r 1 --wait --backup %s %s; use cache%[1]d; envs set redis.database %[1]d",
			database, want.Backup, tc.flags))
		require.Equal(s.t, tc.want[cachePart], s.cache(database), tc.flags)
	}
}

// checkOldRecordsAreKeys gives a table of the fixture to Redis's clients.
func (s *site) checkOldRecordsAreKeys() {
	s.shell("use users; envs set redis.database 9")
	require.Equal(s.t, []string{"+OK", ":8", "+OK"}, s.redis(9, `HINCRBY "user 1.02" visits 1`))
}
