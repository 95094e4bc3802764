// Package records has the commands that read and write records, for tables of every model.
package records
