package system

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// operation is something that takes several requests to the table "users".
type operation struct {
	name string
	// reads and changes are the numbers of records that it returns and changes if it succeeds.
	reads, changes int
	// filtered says that it changes only records whose status is "old".
	filtered bool
	run      runner
}

// runner returns a text with the values that it has read.
type runner func(*trial) (string, error)

const (
	isOld        = `status="old"`
	isOldByIndex = `n>=0 and status="old"`
)

var operations = []operation{
	{name: "Go scanners", reads: all, run: (*trial).scanTable},
	{name: "Go cursors", reads: half, run: scanPages(false, byCursor)},
	{name: "Go page tokens", reads: half, run: scanPages(true, byToken)},
	{name: "Go query", reads: all, run: queryPages(client.Query{Scan: true})},
	{name: "Go query pages", reads: all, run: queryPages(client.Query{Index: "by_n", Limit: 5})},
	{name: "Go order by", reads: all, run: queryPages(client.Query{Scan: true, OrderBy: []string{"id"}, Limit: 9})},
	{name: "Go Aggregate", reads: all, run: (*trial).aggregate},
	{name: "Go BatchGet", reads: all, run: (*trial).batchGet},
	{name: "Go BatchDel", changes: all, run: (*trial).batchDel},
	{name: "Go BatchSet", changes: all, run: (*trial).batchSet},
	{name: "Go DelRange", changes: half, run: (*trial).delRange},
	{name: "Go Wipe", changes: all, run: (*trial).wipe},
	{name: "Go Transact", changes: 1, run: (*trial).transact},
	{name: "Go typed Update", changes: 1, run: (*trial).typedUpdate},
	{name: "Go DeleteWhere", changes: all, filtered: true, run: (*trial).deleteWhere},
	{name: "Go UpdateWhere", changes: all, filtered: true, run: (*trial).updateWhere},

	{name: "shell scan", reads: all, run: inShell("scan")},
	{name: "shell query", reads: all, run: inShell("query --scan")},
	{name: "shell export", reads: all, run: inShell("export - --lanes 2")},
	{name: "shell copy_data", reads: all, run: (*trial).copyData},
	{name: "shell import", changes: all, run: (*trial).importFile},
	{name: "shell multi_del_range", changes: half, run: inShell("multi_del_range h --from a --prefix s")},
	{name: "shell clear_data by key", changes: half, run: inShell("clear_data --hash_prefix k")},
	{name: "shell clear_data by value", changes: all, filtered: true,
		run: inShell(`clear_data --value_suffix old","n":0}`)},
	{name: "shell clear_data by filter", changes: all, filtered: true, run: inShell("clear_data --where " + isOld)},
	{name: "shell update", changes: all, filtered: true, run: inShell("update --set n+=1 --where " + isOld)},
	{name: "shell delete", changes: all, filtered: true, run: inShell("delete users --where " + isOld)},

	{name: "Thrift range", reads: half, run: thriftRange},
	{name: "Thrift scanners", reads: all, run: thriftScanners},
	{name: "HTTP listing", reads: all, run: overHTTP("GET", "records", nil)},
	{name: "HTTP listing pages", reads: all, run: httpPages("records?limit=5")},
	{name: "HTTP query", reads: all, run: overHTTP("GET", "query?scan=true", nil)},
	{name: "HTTP query pages", reads: all, run: httpPages("query?index=by_n&limit=5")},
	{name: "HTTP batch", reads: 1, changes: 1, run: overHTTP("POST", "batch", object{"operations": []object{
		{"op": "update", "hash_key": "k0", "sort_key": "", "set": "n += 1"},
		{"op": "get", "hash_key": "k0", "sort_key": ""},
		{"op": "delete", "hash_key": "k0", "sort_key": ""},
	}})},
	{name: "HTTP delete", changes: all, filtered: true,
		run: overHTTP("POST", "query/delete", object{"where": isOld, "scan": true})},
	{name: "HTTP update", changes: all, filtered: true,
		run: overHTTP("POST", "query/update", object{"where": isOldByIndex, "set": "n += 1"})},

	{name: "Redis MGET", reads: half, run: overRedis("MGET k0 k1 k2 k3 k4 k5 k6 k7")},
	{name: "Redis DEL", changes: half, run: overRedis("DEL k0 k1 k2 k3 k4 k5 k6 k7")},
	{name: "Redis COPY", changes: 1, run: overRedis("COPY k0 copy")},
	{name: "Redis RENAME", changes: 2, run: overRedis("RENAME k0 renamed")},
	{name: "Redis script", changes: 1, run: overRedis("EVAL redis.call('SET',KEYS[2],redis.call('GET',KEYS[1])) 2 k0 k1")},
	{name: "Redis FLUSHDB", changes: all, run: overRedis("FLUSHDB")},
}

func (tr *trial) scanTable() (output string, _ error) {
	scanners, err := tr.table.UnorderedScanners(tr.t.Context(), 2, client.ScanOptions{PageSize: 3, NoPrefetch: true})
	require.NoError(tr.t, err)
	scanners[1], err = scanners[1].Where("n = 0")
	require.NoError(tr.t, err)
	for _, s := range scanners {
		for row, err := range s.Rows(tr.t.Context()) {
			if err != nil {
				return output, err
			}
			output += string(row.Value)
		}
	}
	return output, nil
}

func byCursor(s *client.Scanner) (*client.Scanner, error) { return s.Resume(s.Cursor()) }
func byToken(s *client.Scanner) (*client.Scanner, error)  { return s.ContinueAt(s.PageToken()) }

// scanPages reads each page with a new scanner.
func scanPages(reverse bool, next func(*client.Scanner) (*client.Scanner, error)) runner {
	return func(tr *trial) (output string, _ error) {
		s := tr.table.Scan([]byte("h"), client.Range{}, client.ScanOptions{PageSize: 3, NoPrefetch: true, Reverse: reverse})
		for {
			rows, err := s.NextPage(tr.t.Context())
			if errors.Is(err, io.EOF) {
				return output, nil
			}
			if err != nil {
				return output, err
			}
			output += rowLines(rows...)
			s, err = next(s)
			require.NoError(tr.t, err)
		}
	}
}

func queryPages(first client.Query) runner {
	return func(tr *trial) (output string, _ error) {
		for q := first; ; {
			page, err := tr.table.Query(tr.t.Context(), q)
			for _, r := range page.Records {
				output += string(r.Value)
			}
			if page.Cursor == "" {
				return output, err
			}
			q.Cursor = page.Cursor
		}
	}
}

func (tr *trial) aggregate() (output string, _ error) {
	result, err := tr.table.Aggregate(tr.t.Context(), client.Query{Scan: true, GroupBy: []string{"id"}})
	for _, row := range result.Rows {
		output += string(row.Keys[0])
	}
	return output, err
}

func allKeys() (keys []client.Key) {
	for i := range all {
		keys = append(keys, keyOf(i))
	}
	return keys
}

func (tr *trial) batchGet() (output string, _ error) {
	results, err := tr.table.BatchGet(tr.t.Context(), allKeys())
	for _, r := range results {
		output += string(r.Value)
	}
	return output, err
}

// readsNothing drops the result of a write.
func readsNothing[T any](_ T, err error) (string, error) { return "", err }

func (tr *trial) batchDel() (string, error) {
	return readsNothing(tr.table.BatchDel(tr.t.Context(), allKeys()))
}

func (tr *trial) batchSet() (string, error) {
	var entries []client.Entry
	for i := range all {
		entries = append(entries, client.Entry{HashKey: fmt.Append(nil, "new", i), Value: []byte("v")})
	}
	return readsNothing(tr.table.BatchSet(tr.t.Context(), entries))
}

func (tr *trial) delRange() (string, error) {
	return readsNothing(tr.table.DelRange(tr.t.Context(), []byte("h"), client.Range{}))
}

func (tr *trial) wipe() (string, error) {
	return "", tr.table.Wipe(tr.t.Context(), client.Wipe{All: true})
}

func (tr *trial) transact() (string, error) {
	return "", tr.table.Transact(tr.t.Context(), func(tx *client.Tx) error {
		value, err := tx.Get(tr.t.Context(), []byte("k0"), nil)
		tx.Set([]byte("k1"), nil, value)
		return err
	})
}

func (tr *trial) typedUpdate() (string, error) {
	pad := func(old string, _ bool) (string, error) { return old + " ", nil }
	return readsNothing(typed.New(tr.table, typed.String()).Update(tr.t.Context(), "k0", "", pad))
}

func (tr *trial) deleteWhere() (string, error) {
	return readsNothing(tr.table.DeleteWhere(tr.t.Context(), client.Query{Where: isOld, Scan: true}, client.BulkOptions{}))
}

func (tr *trial) updateWhere() (string, error) {
	q, u := client.Query{Where: isOldByIndex}, client.Update{Set: "n += 1"}
	return readsNothing(tr.table.UpdateWhere(tr.t.Context(), q, u, client.BulkOptions{}))
}

// inShell runs a command whose words are separated by spaces, and taken as they are.
func inShell(line string) runner {
	return func(tr *trial) (string, error) {
		var out, errs bytes.Buffer
		s := &command.Session{
			Metas: tr.Metas(), ClientOptions: tr.clientOptions(), Timeout: time.Minute, Yes: true, Table: "users",
			Printer: &render.Printer{Out: &out, Err: &errs},
		}
		defer s.Close()
		var words []parse.Word
		for word := range strings.FieldsSeq(line) {
			words = append(words, parse.Word{Text: word})
		}
		if s.Run(tr.t.Context(), words) != 0 {
			return out.String(), errors.New(errs.String())
		}
		return out.String(), nil
	}
}

func (tr *trial) copyData() (string, error) {
	tr.shell("table create copy -r 1 --partitions 2")
	_, err := inShell("copy_data --target_app_name copy --lanes 2")(tr)
	return fmt.Sprint(tr.drop("copy")), err
}

func (tr *trial) importFile() (string, error) {
	text := []byte("hash_key,sort_key,value\n")
	for i := range all {
		text = fmt.Appendf(text, "new%d,s,v\n", i)
	}
	file := filepath.Join(tr.t.TempDir(), "new.csv")
	require.NoError(tr.t, os.WriteFile(file, text, 0o600))
	return inShell("import --max_batch_count 1 " + file)(tr)
}

type object map[string]any

func (tr *trial) request(method, target string, body object) (string, error) {
	var sent bytes.Buffer
	if body != nil {
		require.NoError(tr.t, json.NewEncoder(&sent).Encode(body))
	}
	url := "http://" + tr.Addr(tr.front()) + "/api/v1/tables/users/" + target
	request, err := http.NewRequestWithContext(tr.t.Context(), method, url, &sent)
	require.NoError(tr.t, err)
	request.Header.Set("Content-Type", "application/json")
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return tr.Dial(ctx, address) }
	reply, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	require.NoError(tr.t, err)
	text, err := io.ReadAll(reply.Body)
	require.NoError(tr.t, errors.Join(err, reply.Body.Close()))
	if reply.StatusCode != http.StatusOK {
		return string(text), fmt.Errorf("%s: %s", reply.Status, text)
	}
	return string(text), nil
}

// warmUp lets the front server learn the table and connect to its leader, so that each trial takes the same requests.
func (tr *trial) warmUp() {
	tr.Eventually("the front server knows the table", func() error {
		_, err := tr.request("GET", "query/count?scan=true", nil)
		return err
	})
}

func overHTTP(method, target string, body object) runner {
	return func(tr *trial) (string, error) {
		tr.warmUp()
		return tr.slowly(func() (string, error) { return tr.request(method, target, body) })
	}
}

func httpPages(target string) runner {
	return func(tr *trial) (output string, _ error) {
		tr.warmUp()
		for next := target; ; {
			tr.beforeRequest()
			text, err := tr.request("GET", next, nil)
			var page struct {
				Records json.RawMessage
				Cursor  string
			}
			require.NoError(tr.t, json.Unmarshal([]byte(text), &page))
			output += string(page.Records)
			if page.Cursor == "" {
				return output, err
			}
			next = target + "&cursor=" + page.Cursor
		}
	}
}

func overRedis(line string) runner {
	return func(tr *trial) (string, error) {
		tr.warmUp()
		conn := tr.dial(tr.Addr(tr.front()))
		replies := bufio.NewReader(conn)
		do := func(line string) (string, error) {
			words := strings.Fields(line)
			request := fmt.Appendf(nil, "*%d\r\n", len(words))
			for _, word := range words {
				request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
			}
			_, err := conn.Write(request)
			require.NoError(tr.t, err)
			return readRedisReply(replies)
		}
		for _, first := range []string{"SELECT 5", "GET k0"} {
			_, err := do(first)
			require.NoError(tr.t, err)
		}
		return tr.slowly(func() (string, error) { return do(line) })
	}
}

// readRedisReply returns the lines of a reply whose values have no line ends.
func readRedisReply(replies *bufio.Reader) (output string, _ error) {
	for lines := 1; lines > 0; lines-- {
		line, err := replies.ReadString('\n')
		if err != nil || line[0] == '-' {
			return output, errors.Join(err, errors.New(line))
		}
		output += line
		n, err := strconv.Atoi(strings.TrimSpace(line[1:]))
		switch {
		case err != nil || n < 0:
		case line[0] == '*':
			lines += n
		case line[0] == '$':
			lines++
		}
	}
	return output, nil
}

// rowLines formats each row as one line, with its keys and value as text.
func rowLines(rows ...client.Row) (lines string) {
	for _, r := range rows {
		lines += fmt.Sprintf("{%s %s %s %s}\n", r.HashKey, r.SortKey, r.Value, r.Expires)
	}
	return lines
}
