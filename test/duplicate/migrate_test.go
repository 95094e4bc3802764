package duplicate

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// guide has the commands of a page that were not run yet.
type guide struct {
	*testing.T
	commands [][]string
}

func readGuide(t *testing.T, variables ...string) *guide {
	page, err := os.ReadFile(filepath.Join(cluster.Root(), "docs/guides/migrate-from-pegasus.md"))
	require.NoError(t, err)
	text := strings.NewReplacer(variables...).Replace(string(page))
	return &guide{t, regexp.MustCompile(`(?m)^    arion (.*)$`).FindAllStringSubmatch(text, -1)}
}

// next runs the next command, which must have a verb, and gives what it prints.
func (g *guide) next(verb string) string {
	g.Helper()
	words := g.commands[0][1]
	g.commands = g.commands[1:]
	require.Contains(g, words, verb)
	out, err := arion(g.T, words)
	g.Logf("arion %s\n%s", words, out)
	require.NoError(g, err)
	return out
}

// duplicatePut sends a put as a server of Pegasus does that duplicates the table users.
func duplicatePut(t *testing.T, meta, hashKey, value string) {
	pool := rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	routing := admin.NewQueryCfgResponse()
	require.NoError(t, pool.Call(t.Context(), meta, frame.RPCQueryConfig, &admin.QueryCfgRequest{AppName: "users"}, routing))
	blob := func(b []byte) string { return string(binary.BigEndian.AppendUint32(nil, uint32(len(b)))) + string(b) }
	raw := "\x0c\x00\x00\x0c\x00\x01" + blob(key.Append(nil, []byte(hashKey), nil)) + "\x0c\x00\x02" + blob([]byte(value)) + "\x08\x00\x03\x00\x00\x00\x00\x00\x00"
	q := &rrdb.DuplicateRequest{Entries: []*rrdb.DuplicateEntry{{
		Timestamp: new(time.Now().UnixMicro()), ClusterID: new(int8(1)), Code: &base.TaskCode{Name: frame.RPCPut}, RawMessage: base.BlobOf([]byte(raw)),
	}}}
	index := key.PartitionIndex(key.Hash([]byte(hashKey), nil), routing.PartitionCount)
	h, reply := frame.Header{Name: frame.RPCDuplicate, AppID: routing.AppID, PartitionIndex: index}, rrdb.NewDuplicateResponse()
	require.NoError(t, pool.CallPartition(t.Context(), routing.Partitions[index].Primary.String(), h, q, reply))
	require.Zero(t, reply.GetError(), reply.GetErrorHint())
}

// TestMigrationGuide follows docs/guides/migrate-from-pegasus.md, there and back.
func TestMigrationGuide(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	fake, c := fakekv.Start(t, fakekv.Options{}), cluster.Start(t, cluster.Options{})
	fake.CreateTable("users", 16)
	pegasus := &side{t: t, table: cluster.Connect(t, fake.Metas()).Table("users")}
	ours := &side{t: t, table: cluster.Connect(t, c.Metas()).Table("users")}
	for i := range 200 {
		pegasus.set(fmt.Sprint("user", i), "", "old", 0)
	}
	g := readGuide(t, "$PEGASUS", strings.Join(fake.Metas(), ","), "$ARION", c.MetaList())
	g.next("create")
	g.next("envs set")

	duplicatePut(t, c.Metas()[0], "user0", "overtakes the copy")
	g.next("copy_data")
	pegasus.set("user0", "", "overtakes the copy", 0)
	require.Contains(t, g.next("count_data"), "200")
	require.Contains(t, g.next("count_data"), "200")
	require.Len(t, equal(t, pegasus, ours), 200)

	g.next("dup add")
	require.Contains(t, g.next("dup ls"), "follows")
	pegasus.set("user0", "", "second", 0)
	duplicatePut(t, c.Metas()[0], "user0", "first") // must not come back

	fake.Script(fakekv.Match{RPC: "DUPLICATE"}, 1, fakekv.Action{Apply: true, Disconnect: true})
	fake.MoveLeader("users", 3)
	for i := 1; i <= 30; i++ {
		ours.set(fmt.Sprint("user", i), "visit", "new", time.Hour)
		require.NoError(t, ours.table.Del(t.Context(), fmt.Append(nil, "user", i), nil))
		_, err := ours.table.Incr(t.Context(), []byte("visits"), nil, 1)
		require.NoError(t, err)
	}
	require.ErrorIs(t, ours.table.Wipe(t.Context(), client.Wipe{All: true}), client.ErrInvalidArgument)

	g.next("dup switch")
	back, err := pegasus.records(t.Context())
	require.NoError(t, err)
	require.Equal(t, "30", back[`"visits" ""`].value)
	duplicatePut(t, c.Metas()[0], "user0", "second")
	require.Equal(t, back, equal(t, pegasus, ours))
	g.next("dup rm")
	require.Empty(t, g.commands)
}
