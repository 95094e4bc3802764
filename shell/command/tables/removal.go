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
)

// Some changes of settings make existing records vanish, although their names do not say so. This file
// finds out which, so that the commands can announce it.

// givesDefaultTTL reports whether a one-time compaction gives an expiry to the table's permanent records.
func givesDefaultTTL(v *setting.Values) bool {
	return v.DefaultTTL > 0 && v.Model == setting.ModelRecords
}

func permanentRecordsExpire(ttlSeconds uint32) string {
	return "all permanent records get the default_ttl, and expire after " + (time.Duration(ttlSeconds) * time.Second).String()
}

// beforeAndAfter parses the settings of a table as they are, and as a change would leave them.
func beforeAndAfter(envs, sets map[string]string, deletes func(key string) bool) (before, after setting.Values) {
	changed := map[string]string{}
	maps.Copy(changed, envs)
	maps.DeleteFunc(changed, func(key, _ string) bool { return deletes(key) })
	maps.Copy(changed, sets)
	before, _ = setting.Parse(envs) // what does not parse is not in force
	after, _ = setting.Parse(changed)
	return before, after
}

// removedBy says which existing records vanish if a table with the settings envs gets those of sets, and
// loses those that deletes selects. It returns "" if none do.
func removedBy(envs, sets map[string]string, deletes func(key string) bool) string {
	before, after := beforeAndAfter(envs, sets, deletes)
	var effects []string
	if !after.Rules.None() && (before.Rules.None() || before.Rules.Digest != after.Rules.Digest) {
		effects = append(effects,
			"existing records that match the rules will be deleted or get a new TTL, shortly after the change and then daily")
	}
	// The meta server adds the order for a new trigger time, unless the request has an order of its own.
	once := &after.Compaction.Once
	if _, explicit := sets[setting.CompactOnceTTL]; !explicit && once.AtUnixSec != before.Compaction.Once.AtUnixSec {
		once.TTL = setting.TTLOrder{Seconds: after.DefaultTTL, AtUnixSec: once.AtUnixSec}
	}
	pending := after
	if once.TTL != before.Compaction.Once.TTL { // a new order counts even while compactions are held back
		pending.Compaction.Disabled, pending.Compaction.MaxRunning = false, setting.Unbounded
	}
	if pending.OrdersTTL(math.MaxInt64) && (!before.OrdersTTL(math.MaxInt64) || once.TTL != before.Compaction.Once.TTL) {
		effects = append(effects, "in the one-time compaction "+permanentRecordsExpire(after.DefaultTTL))
	}
	return strings.Join(effects, "; ")
}

func warningsOf(removes string) []string {
	if removes == "" {
		return nil
	}
	return []string{removes}
}

// compactOnly starts a compaction that leaves permanent records as they are. The request of
// StartCompaction has no field for that, so this writes the same settings, together with an empty order
// for the TTL. The trigger time comes from the local clock.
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
