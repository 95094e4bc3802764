// Package tables implements the shell commands that create, change and describe tables.
package tables
