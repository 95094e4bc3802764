// Package walk implements record selection by a command's filters, and a resumable parallel scan of a whole
// table.
package walk
