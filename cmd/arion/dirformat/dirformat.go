// Package dirformat detects data directories in formats that this build cannot open, before they are
// modified, and converts them where possible.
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

// ErrPartitions means that a directory was written by commit 849759f or earlier, when every partition was its
// own raft group.
var ErrPartitions = errors.New(
	"it has the format of an earlier release of Arion (commit 849759f or before), which this release cannot open")

// Check returns an error that wraps ErrPartitions if dir is a node or onebox directory in the old format with
// one raft group per partition. It does not modify anything. A missing or damaged directory passes the check,
// and is reported when it is opened.
func Check(dir string) error {
	nodes := []string{dir}
	if _, err := os.Stat(filepath.Join(dir, identity.FileName)); err != nil {
		for _, file := range durable.Glob(dir, "*/"+identity.FileName) {
			nodes = append(nodes, filepath.Dir(file))
		}
	}
	for _, node := range nodes {
		if hasPartitions(node) {
			return fmt.Errorf(`%s: %w. Nothing was changed. Start the release that wrote this directory, and copy the data to a new cluster `+
				`with "arion copy_cluster": see "From 849759f" in docs/operating/upgrading.md`, dir, ErrPartitions)
		}
	}
	return nil
}

// hasPartitions reports whether a node directory is in the old format with one raft group per partition. The
// format number in the raft settings cannot be used, because it is 1 in both formats; only the old one has
// the field log_shards. A meta server has no partition directories, and may have several raft directories.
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
