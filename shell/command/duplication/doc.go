// Package duplication implements the shell commands that replicate tables to other clusters.
package duplication
