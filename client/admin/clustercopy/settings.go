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

// whileCopying are the only settings of a table until it is verified. A default TTL, a throttle or a
// compaction rule would change or slow the copy, and the source may hold values above the usual limit.
var whileCopying = map[string]string{setting.MaxValueSize: strconv.Itoa(setting.LargestValue)}

// notCopied has the reasons to leave out valid settings, by the beginning of their names.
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

// settingsFor divides the settings of a source table into those that its copy gets, and notes on the others.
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
		case name == setting.ModelName: // the default, as Plan has checked
		case reason != "":
			notes = append(notes, fmt.Sprintf("setting %s=%s is not copied: %s", name, value, reason))
		default:
			envs[name] = value
		}
	}
	return envs, notes
}

// Notes says, in sentences, in what the copy of the table will differ from the source.
func (t Table) Notes() []string {
	_, notes := settingsFor(t)
	if t.Partitions != t.Source.Partitions {
		notes = append(notes, fmt.Sprintf(
			"it has %d partitions instead of %d, because the count must be a power of two and at least 2", t.Partitions,
			t.Source.Partitions))
	}
	return notes
}

// finishSettings gives the table its own settings. The limit on values stays high enough to write the largest one again.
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
