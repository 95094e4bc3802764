// Package backups has the commands that make, verify and restore backups.
package backups
