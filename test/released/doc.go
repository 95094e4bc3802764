// Package released checks the two promises of docs/operating/upgrading.md: the commands and examples in the last
// release's manual still run, and the data that any release has stored still opens.
package released
