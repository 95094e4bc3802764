package setting

import (
	"maps"
	"slices"
)

// ReleaseLevel returns the level that a cluster needs to store a setting with the given value, or 0 if any
// cluster that accepts a duplication can store it. It does not validate the value.
func ReleaseLevel(name, value string) (level int32) {
	v, _ := Parse(map[string]string{name: value})
	for _, x := range slices.Concat(v.Indexes, v.RecordIndexes) {
		level = max(level, x.ReleaseLevel(), x.Fields.ReleaseLevel())
	}
	return level
}

// HighestLevel returns the level that a cluster needs to store all of envs, and the name of a setting that needs
// this level. Settings with empty values need none.
//
// Check this before sending a table's settings to another cluster. An earlier release ignores the JSON members
// that it does not know, so it may accept a setting that it cannot honour.
func HighestLevel(envs map[string]string) (level int32, name string) {
	for _, k := range slices.Sorted(maps.Keys(envs)) {
		if needed := ReleaseLevel(k, envs[k]); needed > level && envs[k] != "" {
			level, name = needed, k
		}
	}
	return level, name
}
