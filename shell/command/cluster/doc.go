// Package cluster has the commands on shards, nodes, disks, meta servers and jobs.
package cluster
