// Package storage manages the disks of a replica server: their free space and health, the placement of
// replicas on disks, moves between disks, and the trash. It never opens a replica.
package storage
