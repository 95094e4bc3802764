package released

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
)

// contents is what a cluster holds, as sorted lines under a heading for each part. The lines are written into
// fixtures, so the form of an existing part must not change.
type contents map[string][]string

func expiry(at time.Time) int64 { return max(0, at.Unix()) }

func (s *site) contents(c *client.Client) contents {
	s.t.Helper()
	all := contents{
		"users": s.records(c, "users"), "users versions": s.versions(c, "users"), "mirror": s.records(c, "mirror"),
		"shop": s.binRecords(c, "shop"), "shop by age": s.byAge("shop"), "jobs": s.orderedRecords(c, "jobs"),
		"tables": s.tables(c), "module": {s.info(c, "udf-get:filename=bank.lua")},
		"shards":       s.rows("shard list users", "shard", "slots"),
		"sessions":     s.rows("use jobs; session list", "identity"),
		"user list":    s.rows("user list", "user", "grants"),
		"role list":    s.rows("role list --like auditor", "role", "rights"),
		"backup plans": s.rows("backup plans", "plan", "to"),
	}
	for r, err := range c.Table("jobs").Ordered().Index("state").Scan(s.t.Context(), "a", "z") {
		require.NoError(s.t, err)
		all["jobs by state"] = append(all["jobs by state"], r.Key)
	}
	if s.hasCache {
		all[cachePart] = s.cache(1)
	}
	return all
}

func (s *site) scan(c *client.Client, table string) (rows []client.Row) {
	s.t.Helper()
	scanners, err := c.Table(table).UnorderedScanners(s.t.Context(), 1, client.ScanOptions{Expiry: true})
	require.NoError(s.t, err)
	for _, scanner := range scanners {
		for row, err := range scanner.Rows(s.t.Context()) {
			require.NoError(s.t, err)
			rows = append(rows, row)
		}
	}
	return rows
}

func recordLine(r client.Row) string {
	return fmt.Sprintf("%+q %+q %+q expires %d", r.HashKey, r.SortKey, r.Value, expiry(r.Expires))
}

func (s *site) records(c *client.Client, table string) (lines []string) {
	for _, row := range s.scan(c, table) {
		lines = append(lines, recordLine(row))
	}
	slices.Sort(lines)
	return lines
}

// versions reads each record by its key.
func (s *site) versions(c *client.Client, table string) (lines []string) {
	for _, row := range s.scan(c, table) {
		r, err := c.Table(table).GetRecord(s.t.Context(), row.HashKey, row.SortKey)
		require.NoError(s.t, err)
		require.Equal(s.t, string(row.Value), string(r.Value))
		lines = append(lines, fmt.Sprintf("%+q %+q version %d written %d", row.HashKey, row.SortKey, r.Version, r.Written.UnixMilli()))
	}
	slices.Sort(lines)
	return lines
}

func (s *site) bins(c *client.Client, table string) *client.Bins {
	b, err := c.Table(table).Bins(s.t.Context())
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, b.Close()) })
	return b
}

func (s *site) info(c *client.Client, command string) string {
	answer, err := s.bins(c, "shop").Info(s.t.Context(), command)
	require.NoError(s.t, err)
	return answer
}

func (s *site) binRecords(c *client.Client, table string) (lines []string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	require.NoError(s.t, admin.New(c).WaitServing(ctx, table)) // a scan waits only briefly for an election
	require.NoError(s.t, s.bins(c, table).Scan(s.t.Context(), "", 0, func(r *client.BinRecord) error {
		line := fmt.Sprintf("%s %+q %x generation %d expires %d", r.Set, r.Key, r.Digest, r.Generation, expiry(r.Expires))
		for _, b := range r.Bins {
			line += fmt.Sprintf(" %s=%d:%x", b.Name, b.Particle, b.Value)
		}
		if r.Set == "people" { // the monitor of a transaction is no user's record
			lines = append(lines, line)
		}
		return nil
	}))
	slices.Sort(lines)
	return lines
}

// byAge returns the digests that the secondary index has for the ages 10 to 19.
func (s *site) byAge(table string) []string { return s.byIndex(table, "", "age", 10, 19) }

// byIndex returns the digests of the people in a range of an index, which is given by its name or by its bin. The
// Go client has no queries.
func (s *site) byIndex(table, name, bin string, from, to uint64) (digests []string) {
	bounds := append(append([]byte{1, byte(len(bin))}, bin...), bins.ParticleInteger)
	for _, bound := range []uint64{from, to} {
		bounds = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(bounds, 8), bound)
	}
	var partitions []byte
	for p := range uint16(aerospike.Partitions) {
		partitions = binary.LittleEndian.AppendUint16(partitions, p)
	}
	m := aerospike.Message{Info1: aerospike.Info1Read}
	m.AddField(aerospike.FieldNamespace, []byte(table))
	m.AddField(aerospike.FieldSet, []byte("people"))
	m.AddField(aerospike.FieldPartitions, partitions)
	m.AddField(aerospike.FieldIndexRange, bounds)
	if name != "" {
		m.AddField(aerospike.FieldIndexName, []byte(name))
	}
	s.eventually("the index to answer", func() (err error) {
		digests, err = query(&m)
		return err
	})
	slices.Sort(digests)
	return digests
}

func query(m *aerospike.Message) (digests []string, err error) {
	conn, err := net.Dial("tcp", replicaAddr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(waitTimeout)) // a failure shows in the write
	if _, err := conn.Write(m.Frame()); err != nil {
		return nil, err
	}
	for body := []byte(nil); ; {
		if len(body) == 0 {
			if body, err = readFrame(conn); err != nil {
				return nil, err
			}
		}
		var answer aerospike.Message
		switch answer, body, err = aerospike.ParseMessage(body); {
		case err != nil:
			return nil, err
		case answer.Result != aerospike.OK:
			return nil, fmt.Errorf("result %d", answer.Result)
		case answer.Info3&aerospike.Info3Last != 0:
			return digests, nil
		case answer.Info3&aerospike.Info3PartitionDone == 0:
			digests = append(digests, fmt.Sprintf("%x", answer.Fields.Get(aerospike.FieldDigest)))
		}
	}
}

func readFrame(from io.Reader) ([]byte, error) {
	header := make([]byte, aerospike.FrameHeaderLen)
	if _, err := io.ReadFull(from, header); err != nil {
		return nil, err
	}
	_, length, err := aerospike.ParseFrame(header)
	if err != nil {
		return nil, err
	}
	body := make([]byte, length)
	_, err = io.ReadFull(from, body)
	return body, err
}

func (s *site) orderedRecords(c *client.Client, table string) (lines []string) {
	for r, err := range c.Table(table).Ordered().Scan(s.t.Context(), "/jobs/", "/jobs//") {
		require.NoError(s.t, err)
		lines = append(lines, fmt.Sprintf("%q %q version %d modifications %d written %d ephemeral %t",
			r.Key, r.Value, r.Version, r.Modifications, r.Written.UnixMilli(), r.Ephemeral))
	}
	return lines
}

func (s *site) tables(c *client.Client) (lines []string) {
	tables, err := admin.New(c).ListTables(s.t.Context(), admin.StatusUnknown)
	require.NoError(s.t, err)
	for _, t := range tables {
		lines = append(lines, fmt.Sprintf("%s %s partitions %d replicas %d %q", t.Name, t.Status, t.Partitions, t.Replicas, t.Envs))
	}
	slices.Sort(lines)
	return lines
}

// rows returns some members of the rows that the last command of a script prints.
func (s *site) rows(script string, names ...string) (lines []string) {
	s.t.Helper()
	out := s.shell(script + " -o json")
	var result struct{ Rows []map[string]any }
	require.NoError(s.t, json.Unmarshal([]byte(out[max(0, slices.Index([]byte(out), '{')):]), &result), out)
	for _, row := range result.Rows {
		line := ""
		for _, name := range names {
			require.Contains(s.t, row, name)
			line += fmt.Sprint(name, "=", row[name], " ")
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return lines
}
