package setting

import (
	"errors"
	"slices"
	"strings"
)

// LeaderZones is the name of the setting that lists the preferred zones for a table's leaders.
const LeaderZones = "placement.leader_zones"

// zoneList parses a comma-separated list of zone names.
func zoneList(text string) ([]string, error) {
	zones := strings.Split(text, ",")
	for i := range zones {
		zones[i] = strings.TrimSpace(zones[i])
	}
	if slices.Contains(zones, "") {
		return nil, errors.New("a zone name is empty")
	}
	return zones, nil
}

// LeaderZonesOf returns Values.LeaderZones without parsing the table's other settings.
func LeaderZonesOf(envs map[string]string) []string {
	zones, _ := zoneList(envs[LeaderZones]) // an invalid value has no effect
	return zones
}
