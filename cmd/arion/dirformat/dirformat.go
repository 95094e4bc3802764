// Package dirformat recognises data directories that this build cannot open, before anything in them is touched,
// and converts those that can be converted.
package dirformat

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/identity"
)

// ErrPartitions means that a directory has the format of commit 849759f or an earlier one, in which
// every partition was a raft group.
var ErrPartitions = errors.New("its format is that of an earlier release of Arion (commit 849759f or before), which this one does not open")

// Check returns an error that wraps ErrPartitions if dir is such a directory of a node, or of a onebox.
// It only reads. A directory that is missing or damaged passes; opening it reports that.
func Check(dir string) error {
	nodes := []string{dir}
	if _, err := os.Stat(filepath.Join(dir, identity.FileName)); err != nil {
		for _, file := range durable.Glob(dir, "*/"+identity.FileName) {
			nodes = append(nodes, filepath.Dir(file))
		}
	}
	for _, node := range nodes {
		if hasPartitions(node) {
			return fmt.Errorf(`%s: %w. Nothing was changed. Serve it with the release that wrote it, and copy it into a new cluster `+
				`with "arion copy_cluster": see "From 849759f" in docs/reference/retired-builds.md`, dir, ErrPartitions)
		}
	}
	return nil
}

// hasPartitions does not go by the format number of the raft settings, since 1 was used both before and after.
// Only the earlier formats have the member log_shards. A meta server has no partitions, and may have several raft directories.
func hasPartitions(node string) bool {
	if len(durable.Glob(node, "partitions/*/replica.json")) > 0 {
		return true
	}
	for _, file := range durable.Glob(node, "raft*/settings.json") {
		var settings struct {
			LogShards int `json:"log_shards"`
		}
		if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &settings) == nil && settings.LogShards > 0 {
			return true
		}
	}
	return false
}
