package trust

// This file crosses the calls that return values with each kind of limit. It runs in virtual time.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// secretValue is too large for a shard to keep with a commit, so transactions take their second way too.
var secretValue = strings.Repeat("s", 6000)

// limitOnCalls allows about one call or one secretValue a second, or denies.
type limitOnCalls struct {
	setting, value string
	quota          acl.QuotaChange
	hits           []callKind
}

func limitsOnCalls() map[string]limitOnCalls {
	reading := []callKind{onlyReads, readsAndWrites, showsTested}
	writing := []callKind{readsAndWrites, showsTested, onlyWrites}
	return map[string]limitOnCalls{
		"quota of bytes":     {quota: acl.QuotaChange{Bytes: new(uint32(6000))}, hits: reading},
		"quota of reads":     {quota: acl.QuotaChange{Reads: new(uint32(1))}, hits: reading},
		"quota of writes":    {quota: acl.QuotaChange{Writes: new(uint32(1))}, hits: writing},
		"throttle of bytes":  {setting: "replica.read_throttling_by_size", value: "6000", hits: reading},
		"throttle of reads":  {setting: "replica.read_throttling", value: "1*reject*0", hits: reading},
		"throttle of writes": {setting: "replica.write_throttling", value: "1*reject*0", hits: writing},
		"denial of reads":    {setting: setting.DenyClients, value: "timeout*read", hits: reading[:2]},
		"denial of writes":   {setting: setting.DenyClients, value: "standby*write", hits: writing},
	}
}

func TestLimitsFollowTheEffectOfEveryCall(t *testing.T) {
	skip.IfShort(t)
	for name, limit := range limitsOnCalls() {
		t.Run(name, func(t *testing.T) {
			cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
				s := startBy(t, cluster.Options{Metas: 1, Replicas: 1}, w.Start)
				limit.impose(t, s)
				for _, call := range callsOf(t, s, "app") {
					limit.check(t, call)
				}
			})
		})
	}
}

func (l limitOnCalls) impose(t *testing.T, s *secured) {
	root := s.Connect(client.WithTLS(s.tlsOf(t, cert.Root)))
	a := admin.New(root)
	tables := map[string]map[string]string{
		"temp":    {"redis.database": "0", setting.Shards: "2"},
		"test":    {setting.ModelName: "bins", setting.Shards: "1"},
		"default": {setting.ModelName: "ordered", setting.Shards: "1"},
	}
	for name, envs := range tables {
		o := admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: envs}
		if name == "default" {
			o.Partitions = 1
		}
		_, err := a.CreateTable(t.Context(), name, o)
		require.NoError(t, err)
		require.NoError(t, a.WaitServing(t.Context(), name))
	}
	storeSecrets(t, root)
	role := acl.Change{Do: acl.DoCreateRole, Role: "limited", Rights: acl.Read | acl.Write | acl.Script, Quota: l.quota}
	change(t, root, s.Metas()[0], acl.Change{Do: acl.DoAll, Steps: []acl.Change{role, grant("app", "limited", "*", "")}})
	for name := range tables {
		if l.setting != "" {
			require.NoError(t, a.SetEnvs(t.Context(), name, map[string]string{l.setting: l.value}))
		}
	}
	time.Sleep(3 * time.Second)
}

func (l limitOnCalls) check(t *testing.T, call limitedCall) {
	const burst = 2
	tries, denies := 7, l.setting == setting.DenyClients
	if denies {
		tries = 1
	}
	began, served := time.Now(), 0
	var err error
	for range tries {
		err = call.try()
		if err == nil {
			served++
		}
	}
	took := time.Since(began)
	switch {
	case !slices.Contains(l.hits, call.kind):
		assert.Equal(t, tries, served, "%s is refused: %v", call.name, err)
		assert.Less(t, took, time.Second, "%s is delayed", call.name)
	case denies:
		assert.Zero(t, served, "%s passes", call.name)
	default:
		assert.Positive(t, served, "%s never succeeds: %v", call.name, err)
		assert.LessOrEqual(t, float64(served), burst+took.Seconds(), "%s escapes", call.name)
	}
	time.Sleep(4 * time.Second) // which pays the debt
}
