// Package changes implements the shell commands that stream a table's change feed to a file or NATS, and that
// manage consumer groups.
package changes
