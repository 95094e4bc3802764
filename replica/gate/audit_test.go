package gate_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/changefeed"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

// Every reader may follow the changes, and every writer may send what looks like a duplication.
func TestNoWayToTheRecordsAvoidsTheAuditLog(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	writes := []string{"dan put a: done", "bob put a: not allowed", "ada put secret: not allowed", "dan duplicate a: done", "ada duplicate a: not allowed"}
	reads := []string{"bob get a: done", "bob scan : done", "bob changes : done", "dan changes : not allowed"}
	for level, want := range map[string][]string{"": nil, "writes": writes, "all": slices.Concat(writes, reads)} {
		n.Set("audit", level)
		put("dan", "a", "v").at(t, n)
		put("bob", "a", "v").at(t, n)
		put("ada", "secret", "v").at(t, n)
		require.NoError(t, n.FromPegasus("dan", 0, gatetest.PageOf(time.Now(), "v", "a")))
		require.Error(t, n.FromPegasus("ada", 0, gatetest.PageOf(time.Now(), "v", "a")))
		get("bob", "a").at(t, n)
		count("bob").at(t, n)
		for _, user := range []string{"bob", "dan"} {
			_, _ = changefeed.Read(t.Context(), n.Gate, gatetest.Follow(user, feed.Position{})) // the line has the outcome
		}
		require.Equal(t, want, n.AuditLines(), level)
	}
}

func TestEachKeyOfABatchIsAudited(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{"audit": "all"}})
	var want, got []string
	q := new(kv.Lookup)
	for i := range 101 { // two full lines, and one with a single key
		want = append(want, fmt.Sprint("key", i))
		q.Keys = append(q.Keys, stored(want[i]))
	}
	require.NoError(t, count("bob").but(func(p *probe) { p.Op, p.query = load.BatchGet, q }).at(t, n).err)
	for _, e := range n.Log.AllEntries() {
		if e.Data["component"] == "audit" {
			more, _ := e.Data["more_keys"].([]string)
			got = append(append(got, e.Data["hash_key"].(string)), more...)
		}
	}
	require.Equal(t, want, got)
	require.Len(t, n.AuditLines(), 3)
}

// undecodable is a front whose decoder fails and returns what another request has left in it.
type undecodable struct{ *probe }

func (u undecodable) Write() (kv.Write, error) { return u.write, kv.ErrInvalid }

func TestUndecodableWriteIsAuditedWithoutAKey(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{"audit": "all"}})
	p := put("dan", "of somebody else", "v")
	p.pass.Bind(n.Gate, undecodable{p})
	p.pass.Enter(p.Request, time.Now())
	require.Equal(t, kv.ErrInvalid, p.wait(t).err)
	require.Equal(t, []string{"dan put : " + kv.ErrInvalid.Error()}, n.AuditLines())
}

func TestStrangersCannotFloodTheAuditLog(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{"audit": "all"}})
	began := time.Now()
	for range 500 {
		require.ErrorIs(t, put("", "a", "v").at(t, n).err, kv.ErrForbidden)
	}
	lines := n.AuditLines()
	require.NotEmpty(t, lines)
	require.LessOrEqual(t, len(lines), 1+int(time.Since(began).Seconds()))
}

func TestCallerWithoutAnyRightIsAuditedWhereTheTableIsNot(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true, Envs: map[string]string{"audit": "all"}})
	n.Drain()
	require.ErrorIs(t, put("nobody", "a", "v").at(t, n).err, kv.ErrForbidden)
	byName := get("nobody", "a").but(func(p *probe) { p.Table, p.Named = 0, []byte(gatetest.TableName) })
	require.ErrorIs(t, byName.at(t, n).err, kv.ErrForbidden)
	require.Equal(t, gatetest.TableName, n.Log.LastEntry().Data["table"])
	require.Equal(t, []string{"nobody put a: not allowed", "nobody get a: not allowed"}, n.AuditLines())
}

func TestRefusedQueriesAreAuditedWithTheirKeys(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{"audit": "all"}})
	for _, user := range []string{"dan", "stranger"} { // with the wrong right, and with none
		q := &kv.Lookup{Keys: [][]byte{stored("secret")}}
		require.Error(t, count(user).but(func(p *probe) { p.Op, p.query = load.BatchGet, q }).at(t, n).err)
		require.Equal(t, []string{user + " batch_get secret: not allowed"}, n.AuditLines())
	}
}

func TestScansAreAuditedWithTheirBounds(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{"audit": "all"}})
	q := &kv.Range{Span: kv.Span{Lower: stored("a"), Upper: key.StoredEnd}}
	count("bob").but(func(p *probe) { p.query = q }).at(t, n)
	line := n.Log.LastEntry().Data
	require.Equal(t, "a", line["from"])
	require.Equal(t, q.Slots().String(), line["slots"])
}
