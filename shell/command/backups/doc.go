// Package backups implements the shell commands that create, verify and restore backups.
package backups
