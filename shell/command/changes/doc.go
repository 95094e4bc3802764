// Package changes has the command that follows a table's change feed, into a file or NATS.
package changes
