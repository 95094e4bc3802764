// Package diagnose implements the shell commands that diagnose problems and monitor load.
package diagnose
