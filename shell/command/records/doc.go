// Package records implements the shell commands that read and write records, for tables of every model.
package records
