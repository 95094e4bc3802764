// Package walk selects records by the filters of a command, and scans a whole table in parallel so that
// the scan can be resumed.
package walk
