// Package storage manages the disks of a replica server: their free space and health, which replica
// lies on which, the moves between them, and the trash. It never opens a replica.
package storage
