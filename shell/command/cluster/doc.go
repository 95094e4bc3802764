// Package cluster implements the shell commands that manage shards, nodes, disks, meta servers and jobs.
package cluster
