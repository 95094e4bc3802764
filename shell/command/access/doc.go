// Package access has the commands on users, roles and tokens.
package access
