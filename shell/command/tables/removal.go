package tables

import (
	"context"
	"errors"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// Some changes to a table's settings cause existing records to be deleted or to expire, which is not obvious
// from the settings' names. This file detects such changes so that commands can warn about them.

// givesDefaultTTL reports whether a one-time compaction would apply the table's default TTL to records that
// have no expiry.
func givesDefaultTTL(v *setting.Values) bool {
	return v.DefaultTTL > 0 && v.Model == setting.ModelRecords
}

func permanentRecordsExpire(ttlSeconds uint32) string {
	return "all permanent records get the default_ttl, and expire after " + (time.Duration(ttlSeconds) * time.Second).String()
}

// beforeAndAfter returns the parsed settings of a table before and after a change. The "envs" map holds the
// current settings. The change removes the settings that match the "deletes" predicate, and then assigns the
// values in the "sets" map.
func beforeAndAfter(envs, sets map[string]string, deletes func(key string) bool) (before, after setting.Values) {
	changed := map[string]string{}
	maps.Copy(changed, envs)
	maps.DeleteFunc(changed, func(key, _ string) bool { return deletes(key) })
	maps.Copy(changed, sets)
	before, _ = setting.Parse(envs) // settings that fail to parse are not in effect
	after, _ = setting.Parse(changed)
	return before, after
}

// removedBy describes the existing records that a change of table settings would delete or cause to expire. It
// returns "" if there are none. The parameters describe the change as for beforeAndAfter.
func removedBy(envs, sets map[string]string, deletes func(key string) bool) string {
	before, after := beforeAndAfter(envs, sets, deletes)
	var effects []string
	if !after.Rules.None() && (before.Rules.None() || before.Rules.Digest != after.Rules.Digest) {
		effects = append(effects,
			"existing records that match the rules will be deleted or get a new TTL, shortly after the change and then daily")
	}
	// When the trigger time changes, the meta server adds a TTL order (an instruction to apply the default
	// TTL), unless the request contains its own.
	once := &after.Compaction.Once
	if _, explicit := sets[setting.CompactOnceTTL]; !explicit && once.AtUnixSec != before.Compaction.Once.AtUnixSec {
		once.TTL = setting.TTLOrder{Seconds: after.DefaultTTL, AtUnixSec: once.AtUnixSec}
	}
	pending := after
	if once.TTL != before.Compaction.Once.TTL { // a new TTL order takes effect even while compactions are disabled
		pending.Compaction.Disabled, pending.Compaction.MaxRunning = false, setting.Unbounded
	}
	if pending.OrdersTTL(math.MaxInt64) && (!before.OrdersTTL(math.MaxInt64) || once.TTL != before.Compaction.Once.TTL) {
		effects = append(effects, "in the one-time compaction "+permanentRecordsExpire(after.DefaultTTL))
	}
	return strings.Join(effects, "; ")
}

func warningsOf(removes string) []warn.Warning {
	if removes == "" {
		return nil
	}
	return []warn.Warning{warn.RecordsRemoved.New(removes)}
}

// compactOnly starts a compaction that does not apply the default TTL to records without an expiry. The
// StartCompaction request has no field for that, so compactOnly writes the equivalent table settings directly,
// including an empty setting.TTLOrder. The trigger time comes from the local clock.
func compactOnly(ctx context.Context, a *admin.Admin, table string, v *setting.Values, o admin.CompactOptions) error {
	if v.Compaction.Disabled {
		return errors.New("the table setting " + setting.CompactDisabled + " disables manual compaction")
	}
	envs := map[string]string{
		setting.CompactOnce:       strconv.FormatInt(time.Now().Unix(), 10),
		setting.CompactOnceTTL:    setting.TTLOrder{}.String(),
		setting.CompactOnceBottom: "skip",
	}
	if o.Bottommost {
		envs[setting.CompactOnceBottom] = "force"
	}
	if o.MaxRunning > 0 {
		envs[setting.CompactMaxRunning] = strconv.Itoa(o.MaxRunning)
	}
	return a.SetEnvs(ctx, table, envs)
}
