// Package access implements the shell commands that manage users, roles and tokens.
package access
