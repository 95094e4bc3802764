package setting

import (
	"encoding/json"
	"errors"
	"slices"
)

// BulkLoad says which files are loaded into a table, and how far that is. Only meta servers write it.
type BulkLoad struct {
	// ID grows with each load of the table; 0 = there never was one.
	ID    uint64    `json:"id"`
	State LoadState `json:"state"`
	// URL names a store as for backups, and Dir the folder in it that has bulk_load_info.
	URL string `json:"url,omitempty"`
	Dir string `json:"dir,omitempty"`
	// DataVersion is the form of the values in the files, by the numbers of Pegasus.
	DataVersion int `json:"data_version,omitempty"`
	// StartMS is when it was started, in Unix milliseconds, and DefaultTTL what the table had then:
	// all replicas must give records the same expiry.
	StartMS    uint64 `json:"start_ms,omitempty"`
	DefaultTTL uint32 `json:"default_ttl,omitempty"`
	Paused     bool   `json:"paused,omitempty"`
	Error      string `json:"error,omitempty"` // why it has failed
}

// LoadState is how far a BulkLoad is.
type LoadState string

// The states. A load is staged, then ingested; it may fail or be cancelled during either.
const (
	LoadStaging   LoadState = "staging"
	LoadIngesting LoadState = "ingesting"
	LoadSucceeded LoadState = "succeeded"
	LoadFailed    LoadState = "failed"
	LoadCancelled LoadState = "cancelled"
	LoadCleared   LoadState = "cleared" // it has ended, and how is forgotten
)

// Running reports whether the load has begun and not yet ended. A paused load counts as running.
func (l BulkLoad) Running() bool { return l.State == LoadStaging || l.State == LoadIngesting }

// String writes the setting.
func (l BulkLoad) String() string {
	b, _ := json.Marshal(l) // plain data always encodes
	return string(b)
}

// ParseBulkLoad reads the setting.
func ParseBulkLoad(text string) (l BulkLoad, err error) {
	states := []LoadState{LoadStaging, LoadIngesting, LoadSucceeded, LoadFailed, LoadCancelled, LoadCleared}
	if json.Unmarshal([]byte(text), &l) != nil || l.ID == 0 || !slices.Contains(states, l.State) {
		return BulkLoad{}, errors.New("not a valid bulk load with an id and a state")
	}
	return l, nil
}
