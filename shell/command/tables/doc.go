// Package tables has the commands that create, change and describe tables.
package tables
