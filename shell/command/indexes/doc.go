// Package indexes implements the shell commands that manage the secondary indexes of tables with the records
// model.
package indexes
