package docs

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
	"github.com/arionkv/arion/test/thrifttest"
)

// records maps the sort keys of one hash key to their values.
type records = map[string]string

// An agreementCase is a change that must have the same effect through every interface.
type agreementCase struct {
	// Op is "incr" or "update", which change the record k, or "delete", which removes the records that match a filter.
	Op, Expression string
	before, after  records
	fails          bool
}

func incrementCase(before, after string) agreementCase {
	return agreementCase{Op: "incr", before: records{"k": before}, after: records{"k": after}, fails: before == after}
}

func updateCase(actions, before, after string) agreementCase {
	return agreementCase{"update", actions, records{"k": before}, records{"k": after}, before == after}
}

func deleteCase(where string, deleted ...string) agreementCase {
	before := records{"text": `{"a":"x"}`, "null": `{"a":null}`, "missing": `{}`, "array": `{"a":[null,1]}`}
	return deleteAmong(before, where, deleted)
}

func timeCase(where string, deleted ...string) agreementCase {
	return deleteAmong(records{
		"midnight": `{"at":"2024-03-02T00:00:00.000Z"}`, "spaced": `{"at":"2024-03-02 10:00:00"}`,
		"east": `{"at":"2024-03-02T01:00:00+02:00"}`, "fraction": `{"at":"2024-03-02T12:00:00.5Z"}`,
	}, where, deleted)
}

func deleteAmong(before records, where string, deleted []string) agreementCase {
	after := maps.Clone(before)
	maps.DeleteFunc(after, func(sortKey, _ string) bool { return slices.Contains(deleted, sortKey) })
	return agreementCase{Op: "delete", Expression: where, before: before, after: after}
}

var agreementCases = []agreementCase{
	incrementCase("7", "8"),
	incrementCase("010", "11"),
	incrementCase("-08", "-7"),
	incrementCase("", "1"),
	incrementCase("0x10", "0x10"),
	incrementCase("1.5", "1.5"),
	incrementCase("9223372036854775807", "9223372036854775807"),
	{Op: "incr", after: records{"k": "1"}},

	updateCase("remove l[1], l[2]", `{"l":[0,1,2,3]}`, `{"l":[0,3]}`),
	updateCase("remove l[2], l[1]", `{"l":[0,1,2,3]}`, `{"l":[0,3]}`),
	updateCase("n += 1", `{"id":9007199254740993,"n":1}`, `{"id":9007199254740993,"n":2}`),
	updateCase("n += 1", `{"n":"1"}`, `{"n":"1"}`),
	updateCase("rename a to b set n /= 3", `{"a":1.50,"n":2}`, `{"n":0.6666666666666667,"b":1.50}`),
	updateCase("zone = Europe/Oslo", `{"zone":"UTC"}`, `{"zone":"UTC"}`),
	{Op: "update", Expression: "n = 1", fails: true},

	deleteCase("a != null", "text", "array"),
	deleteCase("a is not null", "text", "array"),
	deleteCase("a = null", "null"),
	deleteCase("a is null", "null", "missing"),
	deleteCase(`a = "X"`),

	timeCase(`at >= "2024-03-02T00:00:00Z"`, "midnight", "spaced", "fraction"),
	timeCase(`at < "2024-03-02T00:00:00+00:00"`, "east"),
	timeCase(`at > "2024-03-02T14:00:00+02:00"`, "fraction"),
	timeCase(`time(at, "day") = "2024-03-01"`, "east"),
}

// A runCases function runs each case on the hash key prefix+index of the table t, and reports which cases failed.
type runCases func(t *testing.T, c *cluster.Cluster, prefix string) (failed []bool)

func TestInterfacesAgree(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Replicas: 1})
	conn := c.Connect()
	_, err := admin.New(conn).CreateTable(t.Context(), "t", admin.CreateOptions{Replicas: 1})
	require.NoError(t, err)
	table := conn.Table("t")

	for name, run := range map[string]runCases{
		"go": oneByOne(throughGo), "http": oneByOne(throughHTTP), "shell": oneByOne(throughShell),
		"thrift": oneByOne(throughThrift), "python": throughPython,
	} {
		t.Run(name, func(t *testing.T) {
			for i, tc := range agreementCases {
				for sortKey, value := range tc.before {
					require.NoError(t, table.Set(t.Context(), fmt.Append(nil, name, i), []byte(sortKey), []byte(value)))
				}
			}
			failed := run(t, c, name)
			for i, tc := range agreementCases {
				if name == "thrift" && tc.Op != "incr" { // the service has no expressions
					continue
				}
				assert.Equal(t, tc.fails, failed[i], "%+v", tc)
				page, err := table.Query(t.Context(), client.Query{HashKey: fmt.Append(nil, name, i)})
				require.NoError(t, err)
				stored := records{}
				for _, r := range page.Records {
					stored[string(r.SortKey)] = string(r.Value)
				}
				assert.True(t, maps.Equal(tc.after, stored), "%+v left %v", tc, stored)
			}
		})
	}
}

func oneByOne(run func(t *testing.T, c *cluster.Cluster, hashKey string, tc agreementCase) (failed bool)) runCases {
	return func(t *testing.T, c *cluster.Cluster, prefix string) (failed []bool) {
		for i, tc := range agreementCases {
			failed = append(failed, run(t, c, fmt.Sprint(prefix, i), tc))
		}
		return failed
	}
}

func throughGo(t *testing.T, c *cluster.Cluster, hashKey string, tc agreementCase) (failed bool) {
	var err error
	switch table := c.Connect().Table("t"); tc.Op {
	case "incr":
		_, err = table.Incr(t.Context(), []byte(hashKey), []byte("k"), 1)
	case "update":
		_, err = table.Update(t.Context(), []byte(hashKey), []byte("k"), client.Update{Set: tc.Expression})
	case "delete":
		q := client.Query{HashKey: []byte(hashKey), Where: tc.Expression}
		_, err = table.DeleteWhere(t.Context(), q, client.BulkOptions{})
	}
	return err != nil
}

func throughHTTP(t *testing.T, c *cluster.Cluster, hashKey string, tc agreementCase) (failed bool) {
	path, body := "records/"+hashKey+"/k/increment", ""
	switch tc.Op {
	case "update":
		path, body = "records/"+hashKey+"/k/update", fmt.Sprintf(`{"set": %q}`, tc.Expression)
	case "delete":
		path, body = "query/delete", fmt.Sprintf(`{"hash_key": %q, "where": %q}`, hashKey, tc.Expression)
	}
	url := "http://" + c.Addr("replica1") + "/api/v1/tables/t/" + path
	response, err := http.Post(url, "application/json", strings.NewReader(body))
	require.NoError(t, err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	require.NoError(t, err)
	return response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNoContent
}

func throughShell(t *testing.T, c *cluster.Cluster, hashKey string, tc agreementCase) (failed bool) {
	words := map[string][]string{
		"incr":   {"incr", hashKey, "k"},
		"update": {"update", hashKey, "k", "--set", tc.Expression},
		"delete": {"delete", "--hash_key", hashKey, "--where", tc.Expression},
	}[tc.Op]
	_, _, status := c.Shell(t.Context(), append(words, "--table", "t")...)
	return status != 0
}

func throughThrift(t *testing.T, c *cluster.Cluster, hashKey string, tc agreementCase) (failed bool) {
	if tc.Op != "incr" {
		return false
	}
	conn, err := net.Dial("tcp", c.Addr("replica1"))
	require.NoError(t, err)
	defer conn.Close()
	store := thrifttest.Open(t, conn, dialect.Dialect{Framed: true})
	_, err = store.Increment(t.Context(), "t", []byte(hashKey), []byte("k"), 1, nil)
	return err != nil
}

func throughPython(t *testing.T, c *cluster.Cluster, prefix string) (failed []bool) {
	cases, err := json.Marshal(agreementCases)
	require.NoError(t, err)
	printed := outputOf(t, root+"clients/python", nil, systemPython(), "-Bc", `
import arion, json, sys
table, failed = arion.connect(sys.argv[1]).table("t"), []
for i, case in enumerate(json.loads(sys.argv[3])):
    hash_key, expression = f"{sys.argv[2]}{i}", case["Expression"]
    try:
        match case["Op"]:
            case "incr": table.incr(hash_key, "k")
            case "update": table.update(hash_key, "k", expression)
            case "delete": table.query(expression, hash_key=hash_key).delete()
        failed.append(False)
    except arion.ArionError:
        failed.append(True)
print(json.dumps(failed))
`, c.Addr("replica1"), prefix, string(cases))
	require.NoError(t, json.Unmarshal([]byte(printed), &failed), printed)
	return failed
}
