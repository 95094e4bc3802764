package setting

import (
	"maps"
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// features maps each setting that requires a minimum release level, whatever its value, to its feature.
var features = map[string]release.Feature{
	RedisDatabase:     release.RedisDatabases,
	KeepOldValues:     release.ChangeDetails,
	ReportExpiries:    release.ChangeDetails,
	RecordIndexesName: release.Queries,
	LeaderZones:       release.LeaderZones,
	ChargeWork:        release.ChargedWork,
}

// ReleaseLevel returns the level that a cluster needs to store a setting with the given value. It does not
// validate the value.
func ReleaseLevel(name, value string) int32 {
	level := features[name].Level()
	v, _ := Parse(map[string]string{name: value})
	for _, x := range v.Indexes {
		level = max(level, x.ReleaseLevel())
	}
	for _, x := range v.RecordIndexes {
		level = max(level, expr.LevelOf(x.Fields.Paths))
	}
	if slices.ContainsFunc(v.Duplicates, func(d Duplication) bool { return d.Name != "" }) {
		level = max(level, release.DuplicationFilters.Level())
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
