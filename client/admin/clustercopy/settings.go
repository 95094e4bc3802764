package clustercopy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// whileCopying contains the only settings that a table has until it is verified. A default TTL, a throttle or
// a compaction rule would alter or slow down the copy, and the source may contain values that exceed the
// default size limit.
var whileCopying = map[string]string{setting.MaxValueSize: strconv.Itoa(setting.LargestValue)}

// notCopied lists the settings that are valid but are not copied. Each key is a prefix of setting names, and its
// value is the reason for omitting those settings.
var notCopied = map[string]string{
	"replica.deny_client_request": "the new table must accept client requests",
	"manual_compact.once.":        "it requested a compaction of the source table",
	"duplicate.":                  "add the duplication again with dup add",
	"changes.archive":             "each cluster needs its own archive",
	"placement.":                  "it refers to zones of the source cluster",
	"storage.":                    "it describes how the source stored the table",
	"replica_access_controller.": "it would not restrict access in Arion; secure the cluster and use grant instead " +
		"(docs/operating/security.md)",
}

// settingsFor returns the settings of a source table that are copied, and a note for each setting that is
// not.
func settingsFor(t Table) (envs map[string]string, notes []string) {
	envs = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(t.Source.Envs)) {
		value, reason := t.Source.Envs[name], ""
		if err := setting.Check(name, value); err != nil {
			reason = err.Error()
		}
		for prefix, why := range notCopied {
			if strings.HasPrefix(name, prefix) {
				reason = why
			}
		}
		switch {
		case name == setting.ModelName: // Plan has checked that the model is the default
		case reason != "":
			notes = append(notes, fmt.Sprintf("setting %s=%s is not copied: %s", name, value, reason))
		default:
			envs[name] = value
		}
	}
	return envs, notes
}

// Notes returns human-readable descriptions of how the copy of the table will differ from the source.
func (t Table) Notes() []string {
	_, notes := settingsFor(t)
	if t.Partitions != t.Source.Partitions {
		notes = append(notes, fmt.Sprintf(
			"it has %d partitions instead of %d, because the count must be a power of two and at least 2", t.Partitions,
			t.Source.Partitions))
	}
	return notes
}

// finishSettings applies the table's final settings. It keeps the value size limit high enough for the
// largest copied value to be written again.
func (c *Copy) finishSettings(ctx context.Context, t Table, largest int) (notes []string, err error) {
	envs, _ := settingsFor(t)
	notes = t.Notes()
	usual, _ := setting.Parse(nil) // the defaults
	if envs[setting.MaxValueSize] == "" && largest > usual.MaxValueSize {
		envs[setting.MaxValueSize] = strconv.Itoa(largest)
		notes = append(notes,
			fmt.Sprintf("setting %s=%d is added to allow for the table's largest value", setting.MaxValueSize, largest))
	}
	if len(envs) > 0 {
		if err := c.To.SetEnvs(ctx, t.Name, envs); err != nil {
			return nil, err
		}
	}
	if envs[setting.MaxValueSize] == "" {
		if _, err := c.To.DelEnvs(ctx, t.Name, setting.MaxValueSize); err != nil {
			return nil, err
		}
	}
	if t.Source.AtomicIdempotent {
		err = c.To.SetAtomicIdempotent(ctx, t.Name, true)
	}
	return notes, err
}
